// What the client's calls take and give, so that `import Client` is enough. Of `Base` no more than that: its other names are common ones.
@_exported import enum Base.KeyRange
@_exported import enum Base.ObservedRole
@_exported import enum Base.StatusCode
@_exported import struct Base.ClusterID
@_exported import struct Base.Key
@_exported import struct Base.LeaseID
@_exported import struct Base.LogIndex
@_exported import struct Base.MemberID
@_exported import struct Base.ObservedEvent
@_exported import struct Base.ObservedTime
@_exported import struct Base.Permission
@_exported import struct Base.Revision
@_exported import struct Base.ServiceError
@_exported import struct Base.Term
@_exported import struct Base.TimeSpan
