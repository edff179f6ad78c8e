schema: gatehouse.controls/v1
framework: sr-26-2
title: SR 26-2
edition: Supervisory guidance on model risk of 17 April 2026, in place of SR 11-7
note: The guidance has no numbered clauses, so Gatehouse assigns the control IDs. This is not legal advice.
controls:
  - id: inventory
    title: Model inventory
    asks: An inventory lists current and retired models with their owner, purpose and status.
    shown_by: [models-inventoried, models-measured, models-described]
    left_to: Your model risk function must show that no model is missing from the inventory.
  - id: materiality
    title: Oversight based on materiality
    asks: A model's potential impact determines how closely it is reviewed.
    population: [models-inventoried, bound-to-what-was-signed]
    shown_by: [environments-governed, bound-to-what-was-signed, models-inventoried]
    left_to: Your model risk function must assess materiality. Gatehouse applies the resulting policy.
  - id: testing
    title: Model testing before use
    asks: Development is documented, and results are measured against predefined expectations.
    shown_by: [models-measured, models-still-pass, models-data-named, gates-let-through, gates-not-applicable, tried-before-production]
  - id: validation
    title: Independent validation
    asks: Qualified people who did not develop the model examine it and can block its use.
    shown_by: [models-validated, makers-did-not-sign, token-issuers-approved, requester-did-not-sign, authors-known]
  - id: change
    title: Model change control
    asks: A new model version is approved before use, and the deployed version matches the approved one.
    population: [models-changed-by-request]
    shown_by: [approved-before-deployment, production-changes-approved, standard-changes, unprotected-production, tiers-lowered, bound-to-what-was-signed, outcomes-recorded, models-changed-by-request, outside-changes, environments-watched, exceptions-used]
  - id: monitoring
    title: Ongoing monitoring
    asks: Performance, drift and outcomes are monitored at justified intervals.
    shown_by: [models-monitored, monitoring-findings-handled]
    left_to: The team that monitors the models justifies the thresholds and intervals, and provides the evidence for monitoring outside Gatehouse.
  - id: governance
    title: Governance and documentation
    asks: Policies exist, have accountable owners, and decisions are documented so that others can review them.
    population: [environments-governed]
    shown_by: [policies-activated-by-event, policies-activated-by-others, policies-tightened, access-reviewed, log-verified, environments-governed]
