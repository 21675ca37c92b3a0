import QuarterdeckScreenKit

/// The screens about the data in a cluster. A new one is a folder and an entry here.
package let keyScreens: [any Screen.Type] = [
    KeysScreen.self,
    WatchScreen.self,
    LeasesScreen.self,
    AccessScreen.self,
    RegistryScreen.self,
]
