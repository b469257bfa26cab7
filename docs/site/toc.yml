- name: Manual
  href: ../
  topicHref: ../README.md
- name: API
  href: ../../artifacts/site/api/
  topicUid: FloodActors
