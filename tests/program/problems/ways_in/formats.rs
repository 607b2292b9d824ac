//! Writes a problem in each format that can express it.

use std::collections::BTreeMap;
use std::path::Path;

use serde_json::{Value, json};

use super::problem::{GROUPS, Mistake, Problem, Test, in_code_page};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Format {
    Package,
    Legacy,
    Plain,
    Polygon,
    Cms,
    Tps,
    Dmoj,
    Hydro,
}

/// The files of a problem in one format.
pub(super) struct Saved<'a> {
    problem: &'a Problem,
    files: BTreeMap<String, Vec<u8>>,
    /// The names of the files with the problem's mistake, of which a refusal must name one.
    pub(super) culprits: Vec<String>,
    /// The settings that the format lacks, as parameters of an upload.
    pub(super) options: Vec<(&'static str, String)>,
}

impl Format {
    pub(super) const ALL: [Self; 8] = [
        Self::Package,
        Self::Legacy,
        Self::Plain,
        Self::Polygon,
        Self::Cms,
        Self::Tps,
        Self::Dmoj,
        Self::Hydro,
    ];

    /// Whether it is the format of another judge. Those have no samples here, and no statement.
    pub(super) fn is_foreign(self) -> bool {
        !matches!(self, Self::Package | Self::Legacy | Self::Plain)
    }

    pub(super) fn can_express(self, problem: &Problem) -> bool {
        let lacks_part = match problem.mistake {
            Some(Mistake::MisnamedSettings) => self != Self::Package,
            Some(Mistake::StatementInCodePage) => self.is_foreign(),
            // These formats then build the file.
            Some(Mistake::MissingAnswer | Mistake::MisnamedTest) => {
                matches!(self, Self::Polygon | Self::Cms | Self::Tps)
            }
            _ => false,
        };
        let lacks_rule = match self {
            Self::Package => false,
            Self::Legacy => problem.has_groups() || problem.comparison == "lines",
            Self::Plain => problem.has_groups(),
            // These judges convert line endings themselves, whatever the comparison.
            _ => problem.has_groups() || problem.keeps_bytes(),
        };
        !lacks_part && !lacks_rule
    }

    pub(super) fn save(self, problem: &Problem) -> Saved<'_> {
        let mut saved = Saved {
            problem,
            files: BTreeMap::new(),
            culprits: Vec::new(),
            options: Vec::new(),
        };
        match self {
            Self::Package => saved.package(),
            Self::Legacy => saved.legacy(),
            Self::Plain => saved.plain(),
            Self::Polygon => saved.polygon(),
            Self::Cms => saved.cms(),
            Self::Tps => saved.tps(),
            Self::Dmoj => saved.dmoj(),
            Self::Hydro => saved.hydro(),
        }
        if self.is_foreign() {
            saved.options.push(("passFail", "true".to_owned()));
        }
        // The others compare lines by themselves.
        let has_comparison = match self {
            Self::Package | Self::Legacy => true,
            Self::Plain | Self::Polygon => problem.comparison == "tokens",
            _ => problem.comparison == "lines",
        };
        if !has_comparison {
            saved
                .options
                .push(("comparison", problem.comparison.to_owned()));
        }
        saved
    }
}

impl Saved<'_> {
    pub(super) fn write_to(&self, root: &Path) {
        for (name, content) in &self.files {
            let path = root.join(name);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(path, content).unwrap();
        }
    }

    fn package(&mut self) {
        let problem = self.problem;
        let kind = if problem.has_groups() {
            "scoring"
        } else {
            "pass-fail"
        };
        let metadata = format!(
            "problem_format_version: 2025-09\ntype: {kind}\nname: Größe\nlimits:\n  \
             time_limit: {}\n  memory: {}\n",
            self.seconds(),
            problem.memory_mib
        );
        self.text("problem.yaml", &metadata);
        let flags = format!("output_validator_args: {}\n", json!(self.flags()));
        if problem.tests[0].is_sample {
            self.text("data/sample/test_group.yaml", &flags);
        }
        let mut name = "data/secret/test_group.yaml".to_owned();
        if problem.mistake == Some(Mistake::MisnamedSettings) {
            name += ".txt";
            self.blame(&name);
        }
        self.text(&name, &flags);
        for (group, points) in GROUPS.into_iter().filter(|_| problem.has_groups()) {
            let settings = format!("max_score: {points}\nscore_aggregation: pass-fail\n");
            self.text(
                &format!("data/secret/{}/test_group.yaml", group_dir(group)),
                &settings,
            );
        }
        self.package_tests();
        self.statement("statement/problem.en.md");
    }

    fn legacy(&mut self) {
        let metadata = format!(
            "name: Größe\nvalidator_flags: {}\nlimits:\n  memory: {}\n",
            self.flags().join(" "),
            self.problem.memory_mib
        );
        self.text("problem.yaml", &metadata);
        self.text(".timelimit", &format!("{}\n", self.seconds()));
        self.package_tests();
        self.statement("problem_statement/problem.en.md");
    }

    fn package_tests(&mut self) {
        self.tests(|number, test| {
            let dir = match (test.is_sample, test.group) {
                (true, _) => "sample".to_owned(),
                (false, None) => "secret".to_owned(),
                (false, Some(group)) => format!("secret/{}", group_dir(group)),
            };
            ["in", "ans"].map(|extension| format!("data/{dir}/t{number}.{extension}"))
        });
    }

    fn plain(&mut self) {
        self.tests(|number, test| {
            let stem = if test.is_sample { "sample" } else { "t" };
            ["in", "out"].map(|extension| format!("{stem}{number}.{extension}"))
        });
        self.statement("statement/problem.en.md");
        self.limits_as_options();
    }

    fn polygon(&mut self) {
        let count = self.problem.tests.len();
        let descriptor = format!(
            "<problem short-name=\"p\"><judging input-file=\"\" output-file=\"\">\n\
             <testset name=\"tests\"><time-limit>{}</time-limit><memory-limit>{}</memory-limit>\n\
             <test-count>{count}</test-count><input-path-pattern>tests/t%d</input-path-pattern>\n\
             <answer-path-pattern>tests/t%d.a</answer-path-pattern><tests>{}</tests></testset>\n\
             </judging><assets><checker name=\"std::wcmp.cpp\" type=\"testlib\"/></assets>\n\
             </problem>\n",
            self.problem.time_limit_ms,
            self.memory_bytes(),
            "<test method=\"manual\"/>".repeat(count)
        );
        self.text("problem.xml", &descriptor);
        self.tests(|number, _| [format!("tests/t{number}"), format!("tests/t{number}.a")]);
    }

    fn cms(&mut self) {
        let task = format!(
            "name: p\ntitle: Größe\ntime_limit: {}\nmemory_limit: {}\nn_input: {}\n\
             infile: ''\noutfile: ''\n",
            self.seconds(),
            self.problem.memory_mib,
            self.problem.tests.len()
        );
        self.text("task.yaml", &task);
        self.tests(|number, _| {
            ["input", "output"].map(|it| format!("{it}/{it}{}.txt", number - 1))
        });
    }

    fn tps(&mut self) {
        let settings = json!({"code": "p", "name": "Größe", "task_type": "Batch",
            "protocol_version": 1, "task_type_params": "{}", "time_limit": self.seconds(),
            "memory_limit": self.memory_bytes()});
        self.text("problem.json", &format!("{settings:#}\n"));
        self.tests(|number, _| ["in", "out"].map(|it| format!("tests/t{number}.{it}")));
    }

    fn dmoj(&mut self) {
        self.listed_tests("init.yml", "test_cases:\n", ["in", "out"]);
        self.limits_as_options();
    }

    fn hydro(&mut self) {
        let Problem {
            time_limit_ms,
            memory_mib,
            ..
        } = self.problem;
        let head = format!("time: {time_limit_ms}ms\nmemory: {memory_mib}m\ncases:\n");
        self.listed_tests("config.yaml", &head, ["input", "output"]);
    }

    /// Writes the tests, and a settings file that lists them after `head`.
    fn listed_tests(&mut self, name: &str, head: &str, [input, answer]: [&str; 2]) {
        let numbers = 1..=self.problem.tests.len();
        let lines = numbers.map(|it| format!("  - {{{input}: t{it}.in, {answer}: t{it}.out}}\n"));
        self.text(name, &format!("{head}{}", String::from_iter(lines)));
        self.tests(|number, _| ["in", "out"].map(|it| format!("t{number}.{it}")));
    }

    /// Writes the tests. `names` gives the paths of the input and the answer with a number, from 1.
    fn tests(&mut self, names: impl Fn(usize, &Test) -> [String; 2]) {
        let problem = self.problem;
        for (number, test) in (1..).zip(&problem.tests) {
            let [mut input, mut answer] = names(number, test);
            let mut answer_bytes = Some(test.answer_editor.saved(&test.answer));
            let mistake = problem.mistake.filter(|_| number == problem.tests.len());
            match mistake {
                Some(Mistake::AnswerInCodePage) => {
                    answer_bytes = Some(in_code_page(&test.answer));
                    self.blame(&answer);
                }
                Some(Mistake::MissingAnswer | Mistake::MisnamedTest) => {
                    self.blame(&input);
                    self.blame(&answer);
                }
                _ => {}
            }
            if mistake == Some(Mistake::MisnamedTest) {
                input += ".txt";
                answer += ".txt";
            }
            answer_bytes.take_if(|_| mistake == Some(Mistake::MissingAnswer));
            self.files
                .insert(input, test.input_editor.saved(&test.input));
            self.files.extend(answer_bytes.map(|bytes| (answer, bytes)));
        }
    }

    fn statement(&mut self, name: &str) {
        let problem = self.problem;
        self.text(name, &problem.statement);
        if problem.mistake == Some(Mistake::StatementInCodePage) {
            self.files
                .insert(name.to_owned(), in_code_page(&problem.statement));
            self.blame(name);
        }
    }

    fn text(&mut self, name: &str, text: &str) {
        self.files
            .insert(name.to_owned(), self.problem.editor.saved(text));
    }

    fn blame(&mut self, path: &str) {
        self.culprits
            .extend(path.rsplit('/').next().map(str::to_owned));
    }

    fn limits_as_options(&mut self) {
        let time = self.problem.time_limit_ms.to_string();
        let memory = self.memory_bytes().to_string();
        self.options
            .extend([("timeLimitMs", time), ("memoryLimitBytes", memory)]);
    }

    fn flags(&self) -> Vec<&'static str> {
        match self.problem.comparison {
            "lines" => vec!["case_sensitive", "line_sensitive"],
            "exact" => vec!["case_sensitive", "space_change_sensitive"],
            _ => vec!["case_sensitive"],
        }
    }

    fn seconds(&self) -> f64 {
        f64::from(self.problem.time_limit_ms) / 1000.0
    }

    fn memory_bytes(&self) -> u32 {
        self.problem.memory_mib << 20
    }
}

/// Returns the directory of a group, which a definition shows under the group's name.
fn group_dir(group: &str) -> String {
    let number = if group == GROUPS[0].0 { 1 } else { 2 };
    format!("{number:02}-{group}")
}

/// Returns the fields of a problem as JSON, without its id.
pub(super) fn as_json(problem: &Problem) -> Value {
    let groups = GROUPS.map(|(name, points)| json!({"name": name, "points": points}));
    json!({
        "timeLimitMs": problem.time_limit_ms,
        "memoryLimitBytes": problem.memory_mib << 20,
        "comparison": problem.comparison,
        "statement": problem.statement,
        "groups": problem.has_groups().then_some(groups),
        "testcases": Vec::from_iter(problem.tests.iter().map(Test::to_json)),
    })
}
