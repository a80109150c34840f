// Package tenantfile reads and writes files of stored tenants, and applies the one that the
// setting tenants.file names.
//
// The metadata log stays the truth. With each tenant it stores the keys that were last applied
// from the file, and an Applier changes only those that the file has changed since.
//
// # Guarantees
//
//  1. A key that was set through the Kafka API stays until the file changes that key. In the
//     lists that a team can set, the same holds for each item.
//  2. The file deletes no tenant, and changes no prefix or namespace.
//  3. An entry is applied whole or not at all, in one commit with the entries that it exchanges
//     users with. One that is pending holds up no other. The exception is what takes access
//     away, and a higher or removed total retention. Those are applied at once.
//  4. A version of the file that cannot be read changes nothing.
//  5. The file lifts no restriction or protection that it has not declared. It removes an import
//     that a team has added only with "imports: []".
//  6. It gives a topic's name no other meaning for a user whose rules name that topic. If it opens
//     a tenant's data other than to a member or an import that it declares, the broker warns.
//  7. Whether this file or the credentials file arrives first, an entry has the same result or is
//     pending. What a file or the settings declare therefore counts as no takeover.
//  8. A member that the file removes has no access from then on, whatever keeps its entry pending.
//     Each broker denies it by its own copy; see Applier.Removes. A revert thus ends the denial.
//
// "kaasd tenant apply --help" has the exceptions.
//
// For example, one edit removes the user intern from a tenant and adds the user billing, which
// leaves the entry pending. intern must not keep its access meanwhile, so it is removed at once.
// billing stays an outsider, and the reason names the tenants whose data it can reach.
//
// # In a cluster
//
//  1. A broker reads the stored tenants, and compares them with its file.
//  2. If they differ, it asks all live brokers for the checksums of their files. It waits until
//     all are equal, so a broker with an outdated copy restores no member.
//  3. The controller commits, but only if the tenants are still those of step 1. A controller
//     that was paused after step 2 thus undoes nothing that its successor has applied.
//  4. The other brokers copy the controller's reasons for what is pending.
package tenantfile
