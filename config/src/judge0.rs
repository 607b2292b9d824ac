//! Judge0's settings under their original names, so that a site can reuse its `judge0.conf`.
//! `/config_info` returns them.

use serde_json::{Value, json};

/// The defaults of Judge0 1.13.1, except for the network settings and a longer queue.
const DEFAULTS: &str = r#"{
    "maintenance_mode": false, "maintenance_message": "Judge0 is currently in maintenance.", "disable_implicit_base64_encoding": true,
    "enable_wait_result": true, "enable_compiler_options": true, "allowed_languages_for_compile_options": [],
    "enable_command_line_arguments": true, "enable_submission_delete": false, "enable_additional_files": true, "max_extract_size": 10240,
    "enable_callbacks": true, "callbacks_max_tries": 3, "callbacks_timeout": 5.0,
    "enable_batched_submissions": true, "max_submission_batch_size": 20, "max_queue_size": 1000,
    "cpu_time_limit": 5.0, "max_cpu_time_limit": 15.0, "cpu_extra_time": 1.0, "max_cpu_extra_time": 5.0,
    "wall_time_limit": 10.0, "max_wall_time_limit": 20.0, "memory_limit": 128000, "max_memory_limit": 512000,
    "stack_limit": 64000, "max_stack_limit": 128000, "max_processes_and_or_threads": 60, "max_max_processes_and_or_threads": 120,
    "max_file_size": 1024, "max_max_file_size": 4096, "number_of_runs": 1, "max_number_of_runs": 20,
    "enable_per_process_and_thread_time_limit": false, "allow_enable_per_process_and_thread_time_limit": true,
    "enable_per_process_and_thread_memory_limit": false, "allow_enable_per_process_and_thread_memory_limit": true,
    "redirect_stderr_to_stdout": false, "enable_network": false, "allow_enable_network": false,
    "submission_cache_duration": 1.0, "use_docs_as_homepage": false
}"#;

/// Settings that have no effect. They are reported because clients expect them.
const FIXED: [&str; 7] = [
    "enable_network",
    "allow_enable_network",
    "max_extract_size",
    "callbacks_max_tries",
    "callbacks_timeout",
    "submission_cache_duration",
    "use_docs_as_homepage",
];

/// A JSON object with every setting. Each value has the type of its default.
pub struct Settings(pub Value);

impl Settings {
    /// Applies `NAME=VALUE` lines to the defaults. As in Judge0, an empty value keeps the default.
    pub fn read(lines: &[String]) -> Result<Self, String> {
        let mut all: Value = serde_json::from_str(DEFAULTS).expect("the defaults are JSON");
        for line in lines {
            let (given, text) = line.split_once('=').ok_or("expected NAME=VALUE")?;
            let name = given
                .trim()
                .to_lowercase()
                .replace("for_compiler_", "for_compile_");
            let setting = all.get_mut(&name).ok_or_else(|| {
                format!("{given} is not among the settings of /judge0/config_info")
            })?;
            let value = like(setting, text.trim().trim_matches('"'))
                .ok_or_else(|| format!("{given} takes a value like {setting}"))?;
            if FIXED.contains(&name.as_str()) && value != *setting {
                return Err(format!("{given} cannot be changed here"));
            }
            *setting = value;
        }
        Ok(Self(all))
    }

    pub fn is_on(&self, name: &str) -> bool {
        self.0[name] == true
    }

    pub fn number(&self, name: &str) -> f64 {
        self.0[name].as_f64().unwrap_or_default()
    }
}

fn like(default: &Value, text: &str) -> Option<Value> {
    Some(match default {
        _ if text.is_empty() => default.clone(),
        Value::Bool(_) => json!(text.parse::<bool>().ok()?),
        Value::Number(number) if number.is_f64() => json!(
            text.parse::<f64>()
                .ok()
                .filter(|it| (0.0..1e6).contains(it))?
        ),
        Value::Number(_) => json!(text.parse::<u32>().ok()?),
        Value::Array(_) => text.split_whitespace().collect(),
        _ => json!(text),
    })
}
