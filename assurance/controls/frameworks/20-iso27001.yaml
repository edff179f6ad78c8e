schema: gatehouse.controls/v1
framework: iso27001
title: ISO/IEC 27001
edition: Annex A of the edition of 2022
note: The controls that releases touch. Titles and questions are in our words.
controls:
  - id: A.5.3
    title: Duties that conflict are kept apart
    asks: No single person can ask for a change, approve it and decide by which rules.
    shown_by: [requester-did-not-sign, makers-did-not-sign, policies-activated-by-others, roles-given-by-others, access-reviewed]
  - id: A.5.15
    title: There are rules for access, and they are applied
    asks: Who may do what is decided by rules that follow from the business, for people and for machines.
    shown_by: [roles-recorded, machines-sign-nothing, environments-governed]
    left_to: The written access policy itself is the organisation's.
  - id: A.5.18
    title: Access rights are given, reviewed and taken
    asks: Rights are given by somebody authorised, looked through regularly, and taken when a duty or a contract ends.
    shown_by: [roles-recorded, leavers-hold-nothing, limited-roles-ended, access-reviewed]
  - id: A.5.28
    title: Evidence can be used as evidence
    asks: Records are collected and kept so that they can be relied upon later.
    shown_by: [log-sealed, log-verified, log-witnessed]
  - id: A.5.33
    title: Records are protected
    asks: Records are kept from loss, falsification and unauthorised access for as long as they are required.
    shown_by: [log-sealed, log-verified]
    left_to: Backups, and how long records must be kept, are shown by whoever runs the platform.
  - id: A.8.2
    title: Privileged rights are few and watched
    asks: Rights to administer are given to few, by a decision, and are reviewed.
    shown_by: [access-reviewed, roles-given-by-others, tokens-run-out]
  - id: A.8.9
    title: Configurations are managed
    asks: What is meant to run is written down, and what runs is compared with it.
    shown_by: [digests-compared, bound-to-what-was-signed, policies-activated-by-event]
  - id: A.8.15
    title: Activities are logged, and the log is protected
    asks: Who did what, when and from where is logged, refusals included, and the log can neither be changed nor lose entries unnoticed.
    shown_by: [log-sealed, log-verified, log-witnessed, refusals-recorded, roles-recorded]
  - id: A.8.17
    title: Clocks agree
    asks: The clocks of the systems that log are synchronised with an agreed source.
    shown_by: [alarms-answered]
    left_to: Gatehouse raises an alarm when its clock and its witnesses' disagree; that machines follow a time source, their operator shows.
  - id: A.8.31
    title: Development, test and production are apart
    asks: What is developed and tested is kept away from production, and gets there only by the way that is meant for it.
    shown_by: [production-apart, tried-before-production, approved-before-deployment, production-changes-approved, standard-changes, unprotected-production]
  - id: A.8.32
    title: Changes are managed
    asks: Changes are asked for, judged, tested, authorised and recorded, emergencies too, with a way back.
    shown_by:
      - reasons-given
      - approved-before-deployment
      - production-changes-approved
      - standard-changes
      - unprotected-production
      - requester-did-not-sign
      - makers-did-not-sign
      - gates-let-through
      - evidence-attached
      - tried-before-production
      - outcomes-recorded
      - emergencies-reviewed
