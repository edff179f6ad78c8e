schema: gatehouse.controls/v1
framework: pci-dss
title: PCI DSS
edition: Version 4.0.1, requirements 6.5, 7.2 and 10
note: Titles and requirements are paraphrased.
controls:
  - id: 6.5.1
    title: Production change procedures
    asks: Each change has a reason, a security impact assessment, an approval, tests and a rollback procedure.
    population: [production-changes-approved]
    shown_by: [reasons-given, approved-before-deployment, production-changes-approved, standard-changes, unprotected-production, tiers-lowered, makers-did-not-sign, token-issuers-approved, gates-let-through, gates-not-applicable, evidence-attached, outcomes-recorded, authors-known, tests-passed, code-reviewed, fallbacks-used, outside-changes, environments-watched, exceptions-used]
  - id: 6.5.2
    title: Compliance confirmation after significant changes
    asks: After a significant change, all applicable requirements are confirmed to be in place.
    left_to: The owner of the cardholder data environment must confirm this and retain the confirmation.
  - id: 6.5.3
    title: Separation of pre-production and production
    asks: Pre-production environments are separated from production, and access controls enforce the separation.
    shown_by: [production-apart, access-reviewed]
    left_to: The network operator must provide evidence for network segmentation.
  - id: 6.5.4
    title: Only reviewed and approved changes are deployed
    asks: Duties are separated between pre-production and production, so that no one can deploy a change alone.
    population: [production-changes-approved]
    shown_by: [requester-did-not-sign, makers-did-not-sign, token-issuers-approved, tried-before-production, digests-compared, production-changes-approved, authors-known, standard-changes-reviewed, code-reviewed, fallbacks-used, outside-changes, environments-watched]
  - id: 6.5.5
    title: No live card numbers in pre-production
    asks: Live account numbers are not used in test environments unless those are protected like production.
    left_to: The owner of the test data must provide the evidence. Gatehouse does not inspect data.
  - id: 6.5.6
    title: Removal of test data and accounts
    asks: Test data and test accounts are removed before a system goes into production.
    left_to: The development teams must provide the evidence.
  - id: 7.2.4
    title: Access reviews every six months
    asks: All accounts and their privileges are reviewed, inappropriate access is removed, and management confirms the remaining access.
    shown_by: [access-reviewed, leavers-hold-nothing]
  - id: 10.2.1
    title: Audit logging
    asks: User and administrator actions, denied attempts, and changes to accounts and privileges are logged.
    population: [log-sealed]
    shown_by: [roles-recorded, refusals-recorded, signatures-complete, policies-activated-by-event, log-sealed]
  - id: 10.2.2
    title: Audit log details
    asks: Each entry records the actor, event type, time, outcome, source and affected object.
    population: [signatures-complete]
    shown_by: [refusals-recorded, signatures-complete]
  - id: "10.3"
    title: Audit log protection
    asks: The log cannot be changed or destroyed without detection, and the data needed for detection is stored elsewhere.
    population: [log-verified, log-witnessed]
    shown_by: [log-sealed, log-verified, log-witnessed]
  - id: "10.4"
    title: Audit log review
    asks: Logs are reviewed daily, and anomalies are investigated.
    shown_by: [log-verified, alarms-answered]
    left_to: Your security team must provide evidence that staff or a monitoring system review the events.
  - id: "10.5"
    title: Audit log retention
    asks: Logs are retained for at least twelve months, with the last three months immediately available.
    left_to: Gatehouse retains its audit log indefinitely. The platform operator must provide evidence for backups and their retention.
  - id: "10.6"
    title: Clock synchronization
    asks: All clocks use the same time source.
    population: [log-witnessed]
    shown_by: [alarms-answered, log-witnessed]
    left_to: The infrastructure operator must provide evidence for time synchronization.
