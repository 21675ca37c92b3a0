import QuarterdeckScreenKit

/// The screens about elections and their cost for clients. A new one is a folder and an entry here.
package let failoverScreens: [any Screen.Type] = [
    ElectionsScreen.self,
    LatencyScreen.self,
]
