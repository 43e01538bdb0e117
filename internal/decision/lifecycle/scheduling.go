package lifecycle

import "strings"

// RefusedForPodAffinity reports whether the scheduler's message blames a pod's affinity to other pods. Only the pods of a ReadWriteOnce
// workspace have one.
func RefusedForPodAffinity(message string) bool {
	return strings.Contains(message, "didn't match pod affinity rules")
}

// explainUnschedulable adds the cause to a message of the scheduler that blames an affinity which the class did not ask for.
func explainUnschedulable(message string) string {
	switch {
	case RefusedForPodAffinity(message):
		return "the workspace volume is ReadWriteOnce, so the sandbox must run on the node of the volume's other pods: " + message
	case strings.Contains(message, "PersistentVolume's node affinity"), strings.Contains(message, "volume node affinity conflict"):
		return "the workspace volume is tied to a node or a zone, so the sandbox must run there: " + message
	}
	return message
}
