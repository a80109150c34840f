# The tenants of ../teams.yaml. The broker applies an edit without a restart.
version: 2
tenants:
  - {name: shop, namespace: true, produce: 20MiB, max_storage: 5GiB}
  - {name: bank, namespace: true, produce: 10MiB, max_storage: 5GiB}
