- name: Manual
  href: ../
  topicHref: ../README.md
- name: API
  href: ../../artifacts/site/api/
  topicUid: FloodActors
- name: Superseded members
  href: ../reference/superseded.md
