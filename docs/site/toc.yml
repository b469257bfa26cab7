- name: Manual
  href: ../
  topicHref: ../README.md
- name: API
  href: ../../artifacts/site/api/
  topicUid: FloodActors
- name: Earlier versions
  href: ../../UPGRADING.md
