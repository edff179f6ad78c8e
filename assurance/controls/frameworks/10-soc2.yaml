schema: gatehouse.controls/v1
framework: soc2
title: SOC 2
edition: Trust services criteria of 2017 with the points of focus of 2022
note: The criteria related to change management. Titles and requirements are paraphrased.
controls:
  - id: CC6.1
    title: Logical access controls
    asks: User accounts, service accounts and their credentials are identified and restricted to their intended functions.
    shown_by: [machines-sign-nothing, tokens-run-out, refusals-recorded]
    left_to: The infrastructure operator must provide evidence for access to servers, networks and databases.
  - id: CC6.2
    title: Access provisioning and removal
    asks: Access is authorized before it is used and removed when it is no longer needed.
    shown_by: [roles-recorded, roles-given-by-others, leavers-hold-nothing, limited-roles-ended]
  - id: CC6.3
    title: Role-based access and separation of duties
    asks: Access is role-based, follows least privilege, separates conflicting duties and is reviewed regularly.
    population: [production-changes-approved]
    shown_by: [access-reviewed, roles-given-by-others, requester-did-not-sign, makers-did-not-sign, token-issuers-approved, policies-activated-by-others, policies-tightened, production-changes-approved, authors-known, standard-changes-reviewed]
  - id: CC6.4
    title: Physical access
    asks: Only authorized personnel can enter the facilities that host the systems.
    left_to: The data center operator must provide evidence for physical access.
  - id: CC7.1
    title: Detection of vulnerabilities and configuration changes
    asks: Configurations are monitored for unauthorized changes and new vulnerabilities.
    shown_by: [digests-compared, evidence-attached, gates-let-through, gates-not-applicable, outside-changes, environments-watched]
    left_to: The team that scans hosts and networks must provide evidence for those scans.
  - id: CC7.2
    title: Anomaly monitoring
    asks: Failures and unauthorized attempts are recorded and reviewed.
    population: [log-verified]
    shown_by: [refusals-recorded, log-verified, alarms-answered]
  - id: CC7.3
    title: Evaluation of security events
    asks: Events that could prevent the system from meeting its objectives are evaluated and addressed.
    shown_by: [alarms-answered]
    left_to: Incidents that do not concern the audit log are covered by your incident process.
  - id: CC7.4
    title: Incident response
    asks: A security incident response process exists and is followed.
    left_to: Your incident process must provide the evidence. Gatehouse contributes the history of each change.
  - id: CC7.5
    title: Incident recovery
    asks: Operations are restored and root causes are fixed.
    shown_by: [outcomes-recorded]
    left_to: The platform operator must provide evidence for restoring from backups.
  - id: CC8.1
    title: Change management
    asks: Every change to software, models or configuration is requested, tested, independently approved before deployment, and recorded in a complete list of changes.
    population: [production-changes-approved]
    shown_by:
      - reasons-given
      - approved-before-deployment
      - production-changes-approved
      - standard-changes
      - unprotected-production
      - tiers-lowered
      - signed-before-deployment
      - requester-did-not-sign
      - makers-did-not-sign
      - token-issuers-approved
      - gates-let-through
      - gates-not-applicable
      - evidence-attached
      - bound-to-what-was-signed
      - tried-before-production
      - authors-known
      - tests-passed
      - code-reviewed
      - fallbacks-used
      - outside-changes
      - environments-watched
      - exceptions-used
      - outcomes-recorded
      - emergencies-reviewed
      - manual-fixes-reviewed
      - policies-activated-by-event
      - log-sealed
      - log-verified
    left_to: The owners of systems that Gatehouse neither deploys to nor watches, such as databases and feature flags, must list their changes. The Git administrator must provide the branch protection settings.
