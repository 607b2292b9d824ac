# The demo contest of the manual. It began half an hour before the server did and lasts a week, so that it runs whenever
# somebody tries it.
id: demo
name: Gavel Demo Contest
formal_name: The Gavel Demonstration Contest
public: true
start_time: now-0:30:00
duration: 168:00:00
scoreboard_freeze_duration: 1:00:00
penalty_time: 20
problems:
  - {id: hello, label: A, rgb: "#f032e6", color: magenta}
  - {id: bells, label: B, rgb: "#dcbeff", color: lavender}
  - {id: luggage, label: C, rgb: "#4363d8", color: blue}
  - {id: signpost, label: D, rgb: "#ffe119", color: yellow}
  - {id: aquarium, label: E, rgb: "#911eb4", color: purple}
  - {id: cyclists, label: F, rgb: "#f58231", color: orange}
  - {id: caves, label: G, rgb: "#9a6324", color: brown}
  - {id: shelf, label: H, rgb: "#42d4f4", color: cyan}
teams:
  - {id: otters, name: Overflowing Otters, organization: University of Kessel}
  - {id: herons, name: Hashing Herons, organization: Port Halcyon Polytechnic}
  - {id: badgers, name: Branching Badgers, organization: University of Kessel}
  - {id: moths, name: Memoising Moths, organization: Miramar College}
  - {id: newts, name: Nested Newts, organization: Port Halcyon Polytechnic}
  - {id: wrens, name: Wrapping Wrens, organization: Institute of Lower Bounds}
