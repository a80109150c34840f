apiVersion: v2
name: kaasd
description: Kafka-compatible broker that several teams can share
type: application
version: 0.12.0
appVersion: "0.12.0"
keywords: [kafka, quotas]
