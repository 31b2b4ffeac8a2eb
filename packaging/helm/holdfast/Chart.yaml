apiVersion: v2
name: holdfast
description: A replicated key-value store whose members repair themselves
version: 0.11.0
appVersion: 0.11.0
