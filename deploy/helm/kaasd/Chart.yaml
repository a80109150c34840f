apiVersion: v2
name: kaasd
description: Kafka-compatible broker built around client quotas
type: application
version: 0.15.0
appVersion: "0.15.0"
keywords: [kafka, quotas]
