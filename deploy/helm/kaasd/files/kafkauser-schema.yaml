# Unknown fields of spec are preserved, so that kaasd-sync can report them.
type: object
description: A kaasd user. The resource's name is the username.
required: [spec]
properties:
  spec:
    type: object
    x-kubernetes-preserve-unknown-fields: true
    properties:
      authentication:
        type: object
        description: Omit it to set only the quotas of a user that authenticates in another way.
        x-kubernetes-preserve-unknown-fields: true
        required: [type]
        properties:
          type: {type: string, enum: [scram-sha-512, scram-sha-256, tls, tls-external]}
          password:
            type: object
            description: Source of the SCRAM password. By default it is generated.
            required: [valueFrom]
            properties:
              valueFrom:
                type: object
                required: [secretKeyRef]
                properties:
                  secretKeyRef:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                    required: [name, key]
                    properties:
                      name: {type: string, description: A Secret in the same namespace.}
                      key: {type: string}
      authorization:
        type: object
        description: ACLs as in Strimzi, with the fields type (simple) and acls. The broker needs an authorizer.
        x-kubernetes-preserve-unknown-fields: true
      quotas:
        type: object
        description: Base quotas. Zero means no quota.
        x-kubernetes-preserve-unknown-fields: true
        properties:
          producerMaxByteRatePerBroker: {type: integer, minimum: 0, description: Produced bytes per second.}
          consumerMaxByteRatePerBroker: {type: integer, minimum: 0, description: Fetched bytes per second.}
          producerByteRate: {type: integer, minimum: 0, description: Strimzi's name for producerMaxByteRatePerBroker.}
          consumerByteRate: {type: integer, minimum: 0, description: Strimzi's name for consumerMaxByteRatePerBroker.}
          requestPercentage: {type: integer, minimum: 0, description: Request time in percent of one thread.}
          controllerMutationRate: {type: number, minimum: 0, description: Partitions created or deleted per second.}
          mode: {type: string, enum: [enforce, observe], description: 'observe counts the excess over the byte rates, and throttles nothing.'}
          burst: {type: string, description: 'How much of the byte rates may be saved up, from 100ms to 1h.'}
  status:
    type: object
    properties:
      observedGeneration: {type: integer}
      username: {type: string}
      secret: {type: string, description: The Secret that holds the password.}
      conditions:
        type: array
        items:
          type: object
          properties:
            type: {type: string}
            status: {type: string}
            reason: {type: string}
            message: {type: string}
            lastTransitionTime: {type: string}
