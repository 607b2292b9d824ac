# The contest inside the program, of the problems inside it. It began half an hour before it was first served and lasts a week, so that
# it runs whenever somebody tries it.
id: demo
name: Gavel Demo Contest
formal_name: The Gavel Demonstration Contest
public: true
start_time: now-0:30:00
duration: 168:00:00
scoreboard_freeze_duration: 1:00:00
penalty_time: 20
problems:
  - {id: hello, label: A, rgb: "#4363d8", color: blue}
  - {id: coins, label: B, rgb: "#911eb4", color: purple}
  - {id: pebbles, label: C, rgb: "#42d4f4", color: cyan}
teams:
  - {id: otters, name: Overflowing Otters, organization: University of Kessel}
  - {id: herons, name: Hashing Herons, organization: Port Halcyon Polytechnic}
  - {id: badgers, name: Branching Badgers, organization: University of Kessel}
