schema: gatehouse.controls/v1
framework: pci-dss
title: PCI DSS
edition: Version 4.0.1, requirements 6.5, 7.2 and 10
note: Titles and questions are in our words.
controls:
  - id: 6.5.1
    title: Changes to production follow a procedure
    asks: Each change has a reason, a judgement of its effect on security, an approval, tests, and a way back.
    shown_by: [reasons-given, approved-before-deployment, production-changes-approved, standard-changes, unprotected-production, makers-did-not-sign, gates-let-through, evidence-attached, outcomes-recorded]
  - id: 6.5.2
    title: After a significant change the requirements are confirmed again
    asks: Once a significant change is complete, all requirements that apply are confirmed to be in place.
    left_to: Whoever is responsible for the cardholder data environment confirms it and keeps the confirmation.
  - id: 6.5.3
    title: Pre-production is apart from production
    asks: Environments before production are separated from it, and access keeps them apart.
    shown_by: [production-apart, access-reviewed]
    left_to: Separation of networks is shown by whoever runs them.
  - id: 6.5.4
    title: Only what was reviewed and approved is deployed
    asks: Duties are separated between production and what comes before it, so that nobody alone puts a change there.
    shown_by: [requester-did-not-sign, makers-did-not-sign, tried-before-production, digests-compared]
  - id: 6.5.5
    title: No live card numbers before production
    asks: Live account numbers are not used where one tests, unless that place is protected as production is.
    left_to: Whoever owns the test data shows it; Gatehouse does not look into data.
  - id: 6.5.6
    title: Test data and test accounts are gone before production
    asks: What was put there for testing is removed before a system goes into production.
    left_to: The development teams show it.
  - id: 7.2.4
    title: Access is reviewed every six months
    asks: All accounts and their rights are looked through, what does not fit is taken away, and management confirms what stays.
    shown_by: [access-reviewed, leavers-hold-nothing]
  - id: 10.2.1
    title: Actions are logged
    asks: What individuals and administrators do, refused attempts, and changes to accounts and rights are logged.
    shown_by: [roles-recorded, refusals-recorded, signatures-complete, policies-activated-by-event]
  - id: 10.2.2
    title: Entries say enough
    asks: Each entry says who, what, when, with which outcome, from where, and about what.
    shown_by: [refusals-recorded, signatures-complete]
  - id: "10.3"
    title: Logs are protected
    asks: Nobody changes or destroys the log unnoticed, and somebody elsewhere holds what is needed to notice.
    shown_by: [log-sealed, log-verified, log-witnessed]
  - id: "10.4"
    title: Logs are reviewed
    asks: Logs are looked through every day, and what stands out is followed up.
    shown_by: [log-verified, alarms-answered]
    left_to: Reading the events themselves, by people or by a monitoring system, is shown by whoever does it.
  - id: "10.5"
    title: Logs are kept for a year
    asks: At least twelve months are kept, the last three at hand.
    left_to: Gatehouse keeps its log for as long as it runs; that backups exist and are kept, their operator shows.
  - id: "10.6"
    title: Clocks agree
    asks: All clocks follow the same time source.
    shown_by: [alarms-answered]
    left_to: That machines follow a time source, their operator shows.
