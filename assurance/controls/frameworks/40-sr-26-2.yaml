schema: gatehouse.controls/v1
framework: sr-26-2
title: SR 26-2
edition: Supervisory guidance on model risk of 17 April 2026, in place of SR 11-7
note: The guidance states principles and numbers no clauses; the short names are ours. Not legal advice.
controls:
  - id: inventory
    title: Models are known
    asks: There is a list of the models in use and of those that were, with owner, purpose and state.
    shown_by: [models-measured, models-described]
    left_to: Every model that goes through Gatehouse is on record with owner and purpose in its card; that no model goes past it, the model risk function shows.
  - id: materiality
    title: Care follows materiality
    asks: How much harm a model can do decides how closely it is looked at.
    shown_by: [environments-governed, bound-to-what-was-signed]
    left_to: The judgement of a model's materiality is the model risk function's; Gatehouse applies the policy that follows from it.
  - id: testing
    title: Models are tested before they are used
    asks: Development is documented, and results are measured against what was expected before.
    shown_by: [models-measured, models-data-named, gates-let-through, tried-before-production]
  - id: validation
    title: Somebody independent challenges a model
    asks: People who did not make the model, and know enough, examine it and can stop it.
    shown_by: [models-validated, makers-did-not-sign, requester-did-not-sign]
  - id: change
    title: Changes to models are controlled
    asks: A new version of a model is approved before it decides anything, and what runs is what was approved.
    shown_by: [approved-before-deployment, production-changes-approved, standard-changes, unprotected-production, bound-to-what-was-signed, outcomes-recorded]
  - id: monitoring
    title: Models are watched while they are used
    asks: Performance, drift and outcomes are watched, and the intervals are justified.
    left_to: No watch on models in use is on record here; whoever runs their monitoring shows it.
  - id: governance
    title: Rules, roles and records
    asks: There are policies, people who answer for them, and records that let others follow what was decided.
    shown_by: [policies-activated-by-event, policies-activated-by-others, access-reviewed, log-verified]
