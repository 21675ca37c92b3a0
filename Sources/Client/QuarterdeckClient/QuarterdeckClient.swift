/// The etcd client as one import, with the values that its calls take and give.
@_exported import Client
