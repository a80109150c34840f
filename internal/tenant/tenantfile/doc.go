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
