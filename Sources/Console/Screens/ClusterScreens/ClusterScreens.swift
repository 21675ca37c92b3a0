import QuarterdeckScreenKit

/// The screens about a cluster's members and their state. A new one is a folder and an entry here.
package let clusterScreens: [any Screen.Type] = [
    OverviewScreen.self,
    MembersScreen.self,
    ChaosScreen.self,
    LogScreen.self,
    ClustersScreen.self,
    IncidentsScreen.self,
    ClientsScreen.self,
]
