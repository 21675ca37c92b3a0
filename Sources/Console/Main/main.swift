import QuarterdeckApp

runQuarterdeck()
