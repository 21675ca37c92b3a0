#include "CIncluded.h"

// In C, the compiler reads the files as they are, and sees when one changes. A new file needs an entry here; a test asks for it.
#pragma clang diagnostic ignored "-Wc23-extensions"

static const qd_included_file files[] = {
    {"kubernetes/fields.txt", (const unsigned char[]){
#embed "../Kubernetes/fields.txt"
    , 0}},
    {"lessons/1-keys.yaml", (const unsigned char[]){
#embed "../../../../lessons/1-keys.yaml"
    , 0}},
    {"lessons/2-elections.yaml", (const unsigned char[]){
#embed "../../../../lessons/2-elections.yaml"
    , 0}},
    {"lessons/3-quorum.yaml", (const unsigned char[]){
#embed "../../../../lessons/3-quorum.yaml"
    , 0}},
    {"lessons/4-history.yaml", (const unsigned char[]){
#embed "../../../../lessons/4-history.yaml"
    , 0}},
    {"lessons/5-watches.yaml", (const unsigned char[]){
#embed "../../../../lessons/5-watches.yaml"
    , 0}},
    {"lessons/6-leases.yaml", (const unsigned char[]){
#embed "../../../../lessons/6-leases.yaml"
    , 0}},
    {"lessons/7-operations.yaml", (const unsigned char[]){
#embed "../../../../lessons/7-operations.yaml"
    , 0}},
    {"lessons/8-access.yaml", (const unsigned char[]){
#embed "../../../../lessons/8-access.yaml"
    , 0}},
    {"lessons/9-kubernetes.yaml", (const unsigned char[]){
#embed "../../../../lessons/9-kubernetes.yaml"
    , 0}},
    {"lessons/10-failover.yaml", (const unsigned char[]){
#embed "../../../../lessons/10-failover.yaml"
    , 0}},
    {"lessons/11-experiments.yaml", (const unsigned char[]){
#embed "../../../../lessons/11-experiments.yaml"
    , 0}},
    {"scenarios/clock-jump.yaml", (const unsigned char[]){
#embed "../../../../scenarios/clock-jump.yaml"
    , 0}},
    {"scenarios/deaf-follower.yaml", (const unsigned char[]){
#embed "../../../../scenarios/deaf-follower.yaml"
    , 0}},
    {"scenarios/flapping-link.yaml", (const unsigned char[]){
#embed "../../../../scenarios/flapping-link.yaml"
    , 0}},
    {"scenarios/full-disk.yaml", (const unsigned char[]){
#embed "../../../../scenarios/full-disk.yaml"
    , 0}},
    {"scenarios/leader-in-minority.yaml", (const unsigned char[]){
#embed "../../../../scenarios/leader-in-minority.yaml"
    , 0}},
    {"scenarios/leader-killed-five-times.yaml", (const unsigned char[]){
#embed "../../../../scenarios/leader-killed-five-times.yaml"
    , 0}},
    {"scenarios/majority-lost.yaml", (const unsigned char[]){
#embed "../../../../scenarios/majority-lost.yaml"
    , 0}},
    {"scenarios/paused-leader.yaml", (const unsigned char[]){
#embed "../../../../scenarios/paused-leader.yaml"
    , 0}},
    {"scenarios/rolling-restart.yaml", (const unsigned char[]){
#embed "../../../../scenarios/rolling-restart.yaml"
    , 0}},
    {"scenarios/slow-disk-on-the-leader.yaml", (const unsigned char[]){
#embed "../../../../scenarios/slow-disk-on-the-leader.yaml"
    , 0}},
    {"scenarios/snapshot-catch-up.yaml", (const unsigned char[]){
#embed "../../../../scenarios/snapshot-catch-up.yaml"
    , 0}},
    {"scenarios/split-vote.yaml", (const unsigned char[]){
#embed "../../../../scenarios/split-vote.yaml"
    , 0}},
    {"scenarios/stuck-disk.yaml", (const unsigned char[]){
#embed "../../../../scenarios/stuck-disk.yaml"
    , 0}},
    {"scenarios/torn-log.yaml", (const unsigned char[]){
#embed "../../../../scenarios/torn-log.yaml"
    , 0}},
    {"themes/contrast.yaml", (const unsigned char[]){
#embed "../../../../themes/contrast.yaml"
    , 0}},
    {"themes/fjord.yaml", (const unsigned char[]){
#embed "../../../../themes/fjord.yaml"
    , 0}},
    {"themes/paper.yaml", (const unsigned char[]){
#embed "../../../../themes/paper.yaml"
    , 0}},
    {"themes/quarterdeck-dark.yaml", (const unsigned char[]){
#embed "../../../../themes/quarterdeck-dark.yaml"
    , 0}},
    {"themes/terminal.yaml", (const unsigned char[]){
#embed "../../../../themes/terminal.yaml"
    , 0}},
    {0, 0},
};

const qd_included_file *qd_included_files(void) { return files; }
