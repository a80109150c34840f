// Package tenantadmin manages stored tenants through the Kafka API. It does the work of
// "kaasd tenant", and other families of commands use it too.
//
// A tenant's keys change atomically, but its credentials, quotas, ACLs and data each have
// an API of their own. Create and Delete therefore order their steps so that a second run
// finishes an interrupted one.
//
// Each change of access first asks all brokers for its effects; see package tenantplan. The keys are
// read again before each step that removes or stores something.
//
// # Create
//
//  1. Stop if the change has an effect that the operator must allow with a flag, and has not. For
//     example, the new tenant inherits existing state only with --adopt.
//  2. Write the client file under a temporary name. No password is set that was not saved.
//  3. Store the keys. No member can log in before its limits apply.
//  4. Set the admin's password.
//  5. Rename the file. A run that finds the temporary one sets a new password.
//
// # Delete
//
//  1. Remove credentials and tokens until none is left, and wait until that has closed the
//     members' connections. What is listed afterwards then stays complete.
//  2. Remove transactional IDs, groups and topics if asked to, then configs, quotas and ACLs.
//     DENY rules stay if any data does.
//  3. Delete the keys. Until then they tell a second run what belongs to the tenant.
//  4. List everything again, and report what is left.
package tenantadmin
