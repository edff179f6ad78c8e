apiVersion: v2
name: gatehouse
description: A release governance portal
type: application
version: 0.7.0
appVersion: "0.7.0"
kubeVersion: ">=1.27.0-0"
