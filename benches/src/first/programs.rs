//! A typical program for each language that `first` measures, and the commands that compile and run
//! it with nothing precompiled.

use sandboxes::languages::Catalogue;
use sandboxes::root::HostFs;

use super::trial::{Trial, quoted};
use crate::problems;

/// A program that prints the sum of two numbers, and its commands.
pub(crate) struct Program {
    /// The display name.
    name: &'static str,
    /// The language's id.
    pub(crate) language: &'static str,
    /// The source file name.
    file: &'static str,
    /// The source code.
    source: &'static str,
    /// The compile command.
    compile: &'static str,
    /// The run command.
    run: &'static str,
}

impl Program {
    /// Builds the trial that measures this program.
    pub(crate) fn trial(&self, catalogue: &Catalogue) -> Trial {
        let path = rust(catalogue).map_or_else(String::new, |rust| format!("PATH={rust}:$PATH"));
        Trial {
            name: self.name.to_owned(),
            language: self.language.to_owned(),
            problem: problems::SUM.to_owned(),
            file: self.file.to_owned(),
            source: self.source.trim().to_owned(),
            compile: format!("{path}\n{}", self.compile),
            run: self.run.to_owned(),
            compare: "cmp".to_owned(),
        }
    }
}

/// Returns the directory of the Rust compiler that sandboxes use. Under `sudo`, rustup's directory
/// is not in the shell's `PATH`.
fn rust(catalogue: &Catalogue) -> Option<String> {
    let language = catalogue.get("rust")?;
    let mut places = language.programs.get("rustc")?.iter();
    let compiler = places.find_map(|inside| HostFs::local().host_path_of(language, inside))?;
    Some(quoted(&compiler.parent()?.to_string_lossy()))
}

const CXX: &str = "g++ -x c++ -std=gnu++23 -O2 -pipe -DONLINE_JUDGE -DDOMJUDGE -fmax-errors=50 -I. -o program main.cpp -static";

/// All typical programs.
pub(crate) const PROGRAMS: &[Program] = &[
    Program {
        name: "C++, <bits/stdc++.h>",
        language: "cpp",
        file: "main.cpp",
        source: r"
#include <bits/stdc++.h>
using namespace std;

int main() {
    long long a, b;
    cin >> a >> b;
    cout << a + b << endl;
}",
        compile: CXX,
        run: "./program",
    },
    Program {
        name: "C++, containers",
        language: "cpp",
        file: "main.cpp",
        source: r#"
#include <bits/stdc++.h>
using namespace std;

struct Road {
    int to;
    long long length;
};

int main() {
    int a, b;
    cin >> a >> b;
    int places = 50;
    vector<vector<Road>> roads(places);
    map<string, int> numbers;
    unordered_map<int, vector<string>> names;
    for (int i = 0; i + 1 < places; i++) {
        roads[i].push_back({i + 1, i % 3 + 1});
        string name = "place " + to_string(i);
        numbers.emplace(name, i);
        names[i % 5].push_back(name);
    }
    vector<long long> distance(places, LLONG_MAX);
    set<pair<long long, int>> queue = {{0, 0}};
    distance[0] = 0;
    while (!queue.empty()) {
        auto [length, place] = *queue.begin();
        queue.erase(queue.begin());
        for (auto &road : roads[place])
            if (length + road.length < distance[road.to]) {
                distance[road.to] = length + road.length;
                queue.insert({distance[road.to], road.to});
            }
    }
    sort(distance.begin(), distance.end(), greater<>());
    priority_queue<int> largest(distance.begin(), distance.end());
    deque<int> both = {a, b};
    if (numbers.size() > 10 && names.size() == 5 && largest.top() > 10)
        cout << accumulate(both.begin(), both.end(), 0) << endl;
}"#,
        compile: CXX,
        run: "./program",
    },
    Program {
        name: "C++, <iostream>",
        language: "cpp",
        file: "main.cpp",
        source: r"
#include <iostream>

int main() {
    long long a, b;
    std::cin >> a >> b;
    std::cout << a + b << std::endl;
}",
        compile: CXX,
        run: "./program",
    },
    Program {
        name: "Java",
        language: "java",
        file: "Main.java",
        source: r"
import java.util.*;

public class Main {
    public static void main(String[] args) {
        Scanner in = new Scanner(System.in);
        List<Integer> numbers = new ArrayList<>();
        while (in.hasNextInt()) numbers.add(in.nextInt());
        Map<Integer, Integer> counts = new TreeMap<>();
        for (int number : numbers) counts.merge(number, 1, Integer::sum);
        long sum = 0;
        for (Map.Entry<Integer, Integer> entry : counts.entrySet()) sum += (long) entry.getKey() * entry.getValue();
        System.out.println(sum);
    }
}",
        compile: "javac -J-Xshare:auto -J-XX:+UseSerialGC -J-XX:TieredStopAtLevel=1 -J-XX:-UsePerfData -J-Xmx1024m -encoding UTF-8 -proc:none -nowarn -sourcepath . -d out Main.java",
        run: "java -Xshare:auto -XX:+UseSerialGC -XX:-UsePerfData -Xss131072k -Xmx192m -Dfile.encoding=UTF-8 -cp out Main",
    },
    Program {
        name: "Kotlin",
        language: "kotlin",
        file: "main.kt",
        source: r"
fun main() {
    val numbers = readLine()!!.trim().split(' ').map { it.toLong() }
    val counts = numbers.groupingBy { it }.eachCount()
    println(counts.entries.map { (number, count) -> number * count }.sum())
}",
        compile: "java -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -XX:-UsePerfData -Xmx1024m -cp /usr/share/kotlin/kotlinc/lib/kotlin-preloader.jar org.jetbrains.kotlin.preloading.Preloader -cp /usr/share/kotlin/kotlinc/lib/kotlin-compiler.jar org.jetbrains.kotlin.cli.jvm.K2JVMCompiler -nowarn -d out main.kt",
        run: "java -Xshare:auto -XX:+UseSerialGC -XX:-UsePerfData -Xss131072k -Xmx192m -Dfile.encoding=UTF-8 -cp out:/usr/share/kotlin/kotlinc/lib/kotlin-stdlib.jar MainKt",
    },
    Program {
        name: "Go",
        language: "go",
        file: "main.go",
        source: r#"
package main

import (
	"fmt"
	"sort"
)

func main() {
	var a, b int
	fmt.Scan(&a, &b)
	all := []int{b, a}
	sort.Ints(all)
	fmt.Println(all[0] + all[1])
}"#,
        // All rounds share the cache.
        compile: "GOCACHE=$PWD/../../go-cache CGO_ENABLED=0 go build -ldflags='-s -w' -o program main.go",
        run: "./program",
    },
    Program {
        name: "Rust",
        language: "rust",
        file: "main.rs",
        source: r#"
use std::collections::BTreeMap;
use std::io::Read;

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let mut text = String::new();
    std::io::stdin().read_to_string(&mut text)?;
    let mut counts: BTreeMap<i64, i64> = BTreeMap::new();
    for word in text.split_whitespace() {
        *counts.entry(word.parse()?).or_default() += 1;
    }
    println!("{}", counts.iter().map(|(number, count)| number * count).sum::<i64>());
    Ok(())
}"#,
        compile: "rustc --edition 2021 --crate-name program --crate-type bin --cap-lints warn -C opt-level=3 -C target-cpu=x86-64 -C linker=/usr/bin/gcc -C link-arg=-Wl,--strip-debug -C target-feature=+crt-static -C relocation-model=static -o program main.rs",
        run: "./program",
    },
    Program {
        name: "Python",
        language: "python3",
        file: "main.py",
        source: r"
numbers = [int(word) for word in input().split()]
print(sum(numbers))",
        compile: "",
        run: "python3 main.py",
    },
];
