// Modules import this one in place of Foundation, which would link 34 MB of ICU's data into the program.
@_exported import Dispatch

#if canImport(FoundationEssentials)
@_exported import FoundationEssentials
@_exported import Glibc
#else
@_exported import Foundation
#endif
