schema: gatehouse.controls/v1
framework: soc2
title: SOC 2
edition: Trust services criteria of 2017 with the points of focus of 2022
note: The criteria around change management. Titles and questions are in our words.
controls:
  - id: CC6.1
    title: Only those who may reach a system reach it
    asks: Accounts, machines and their credentials are known, limited, and kept from doing what is for others.
    shown_by: [machines-sign-nothing, tokens-run-out, refusals-recorded]
    left_to: Sign-in to servers, networks and databases is outside of Gatehouse; whoever runs them shows it.
  - id: CC6.2
    title: Access begins and ends by a decision
    asks: Somebody authorised gives access before it is used, and it is taken away when it is no longer needed.
    shown_by: [roles-recorded, roles-given-by-others, leavers-hold-nothing, limited-roles-ended]
  - id: CC6.3
    title: Roles fit the duties, and duties are kept apart
    asks: Access follows roles, no more than needed, with duties that conflict held by different people, and is looked through again.
    shown_by: [access-reviewed, roles-given-by-others, requester-did-not-sign, makers-did-not-sign, policies-activated-by-others]
  - id: CC6.4
    title: Buildings and rooms
    asks: Only authorised people get to where the machines are.
    left_to: Gatehouse knows nothing of buildings; the operator of the data centre shows it.
  - id: CC7.1
    title: New weaknesses and unwanted changes are noticed
    asks: Configurations are watched for changes that nobody asked for, and for new vulnerabilities.
    shown_by: [digests-compared, evidence-attached, gates-let-through]
    left_to: Scanning of hosts and networks is shown by whoever does it.
  - id: CC7.2
    title: Anomalies are watched for
    asks: What goes wrong, or is tried without permission, is recorded and looked at.
    shown_by: [refusals-recorded, log-verified, alarms-answered]
  - id: CC7.3
    title: What was noticed is judged
    asks: Events that could keep the system from its goals are evaluated and acted upon.
    shown_by: [alarms-answered]
    left_to: Incidents beyond the audit log are judged in the incident process of the organisation.
  - id: CC7.4
    title: Incidents are answered
    asks: There is a way to respond to security incidents, and it is followed.
    left_to: The incident process of the organisation shows it; Gatehouse contributes the history of each change.
  - id: CC7.5
    title: One recovers from incidents
    asks: Operations are restored, and what failed is repaired for good.
    shown_by: [outcomes-recorded]
    left_to: Restoring from backups is shown by whoever runs the platform.
  - id: CC8.1
    title: Changes are authorised, tested, approved and recorded
    asks: Every change to software, models or configuration is asked for, tested, approved by somebody else before it is carried out, and recorded, with a complete list of all of them.
    shown_by:
      - reasons-given
      - approved-before-deployment
      - production-changes-approved
      - standard-changes
      - unprotected-production
      - signed-before-deployment
      - requester-did-not-sign
      - makers-did-not-sign
      - gates-let-through
      - evidence-attached
      - bound-to-what-was-signed
      - tried-before-production
      - outcomes-recorded
      - emergencies-reviewed
      - policies-activated-by-event
      - log-sealed
      - log-verified
