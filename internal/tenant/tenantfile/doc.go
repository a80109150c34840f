// Package tenantfile reads and writes files of stored tenants.
package tenantfile
