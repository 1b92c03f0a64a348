// SPDX-License-Identifier: Apache-2.0
#include <filesystem>
#include <utility>

#include <fmt/format.h>
#include <CLI/CLI.hpp>

#include "runtime/app/commands/cli_commands.hpp"
#include "runtime/app/commands/copy/copy.hpp"
#include "runtime/app/commands/init/init.hpp"
#include "runtime/app/commands/install/plugin_install.hpp"
#include "runtime/app/commands/offline/backup.hpp"
#include "runtime/app/commands/offline/offline.hpp"
#include "runtime/app/commands/topic_argument.hpp"
#include "runtime/app/commands/transforms/transform_commands.hpp"
#include "runtime/app/daemon/daemon.hpp"

namespace sluice::app {

namespace {

void add_copy_command(CLI::App& app, CommandLine& line) {
  auto& copy = line.make<CopyOptions>();
  CLI::App* command = add_command(app, line, "copy", "Copy files or a database to a database, a file, a directory, S3 or another sink",
                                  [&copy](const Console& console) { return run_copy(console, copy); });
  command
      ->add_option("SOURCE", copy.source,
                   "A file, glob, directory or SQLite database, - for standard input, or a URL such as postgres://, mysql://, mongodb://, "
                   "elasticsearch://, kafka://, s3:// or https://")
      ->required();
  command
      ->add_option(
          "DESTINATION", copy.rest,
          "A file, SQLite database or directory, - for standard output, or a URL such as postgres://, s3:// or clickhouse://; further "
          "source files may precede it")
      ->required();
  const char* group = "Options";
  const auto flag = [&](const char* name, bool& value, const char* text) { return command->add_flag(name, value, text)->group(group); };
  const auto option = [&](const char* name, auto& value, const char* text) {
    return command->add_option(name, value, text)->group(group)->allow_extra_args(false);
  };
  option("--table", copy.tables, "The table that files go to, or one of the source's tables or sheets; may be repeated");
  option("--format", copy.format, "Format of the files that are written (default: parquet), or else of those that are read")
      ->check(CLI::IsMember({"csv", "json", "jsonl", "parquet"}));
  CLI::Option* follow = flag("--follow", copy.follow, "Keep copying changes or new files until SIGTERM or Ctrl-C");
  CLI::Option* dry_run = flag("--dry-run", copy.dry_run, "Print the plan, and write nothing");
  CLI::Option* fresh = flag("--fresh", copy.fresh, "Discard an incomplete copy instead of resuming it");

  group = "Options for a destination that has rows";
  CLI::Option* replace = flag("--replace", copy.replace, "Replace the rows that the destination's tables already have");
  CLI::Option* append = flag("--append", copy.append, "Add the rows of files to a table that has rows")->excludes(replace);
  CLI::Option* upsert = flag("--upsert", copy.upsert, "Update the rows whose key is in the table, and add the others");
  upsert->excludes(replace, append);
  CLI::Option* new_files = flag("--new-files", copy.new_files, "Load only the files that the table does not have yet")->excludes(replace);

  group = "Options for loading files";
  CLI::Option* type =
      option("--type", copy.types, "The type of a new column, such as zip=text, or a rule for --with-schema; may be repeated");
  CLI::Option* key = option("--key", copy.key, "A column of the key of --upsert or of a new table; may be repeated");
  CLI::Option* snake_case = flag("--snake-case", copy.snake_case, "Give a new table and new columns lower-case names with underscores");
  CLI::Option* sheet =
      option("--sheet", copy.sheets, "A sheet to load, with an optional range and table, such as 'Orders!A3:F20=orders'; may be repeated");
  flag("--one-table", copy.one_table, "Load all files and sheets into one table, even if their columns differ");
  CLI::Option* file_column = option("--file-column", copy.file_column, "Store the name of each row's file in this column");
  CLI::Option* bad_rows = option("--bad-rows", copy.bad_rows, "Write malformed and rejected rows to this file, and load the others");

  group = "Options for writing files";
  CLI::Option* query = option("--query", copy.query, "Export the result of this SQL query")->excludes(follow);
  option("--compression", copy.compression, "Compress the files that are written; a name such as out.csv.gz does so too")
      ->check(CLI::IsMember({"none", "gzip", "zstd"}));
  CLI::Option* spreadsheet =
      flag("--spreadsheet", copy.spreadsheet, "In exported CSV, put an apostrophe before text that looks like a formula");

  group = "Options for moving a database";
  CLI::Option* schema = flag("--with-schema", copy.with_schema, "Copy a database's whole schema too, so that its application can move");
  flag("--defer-foreign-keys", copy.defer_foreign_keys, "Let PostgreSQL check MySQL's foreign keys at commit")->needs(schema);
  CLI::Option* finish = flag("--finish", copy.finish, "End a followed copy: catch up, verify, and clean up both servers");
  finish->excludes(dry_run, query);
  CLI::Option* jobs = option("--jobs", copy.jobs, "Connections that copy tables, build indexes or compare at once (default: 4)");
  jobs->check(CLI::Range(1, 16));

  group = "Options for the job's plugins";
  option("--source-option", copy.source_settings, "A setting of the source plugin; may be repeated");
  option("--destination-option", copy.destination_settings, "A setting of the sink plugin; may be repeated");
  option("--plugin-path", copy.plugin_path, "Search this directory for plugins first; may be repeated");
  option("--save", copy.save, "Write the job's configuration to this directory, and copy nothing")
      ->excludes(dry_run, fresh, replace, append, upsert, new_files, type, key, snake_case, file_column, bad_rows, query, spreadsheet,
                 schema, finish, jobs, sheet);
}

void add_init_command(CLI::App& app, CommandLine& line) {
  auto& init = line.make<InitOptions>();
  CLI::App* command = add_command(app, line, "init", "Write a job file for a source and a sink",
                                  [&init](const Console& console) { return init_job(console, init); });
  command->add_option("--source", init.source, "Source plugin, such as file or kafka_source; see `sluice plugin list`")->required();
  command->add_option("--sink", init.sink, "Sink plugin, such as stdout or postgres_sink")->required();
  CLI::Option* topic = command->add_option("--topic", init.topic, "The stream/topic between two connector files")
                           ->transform(topic_argument)
                           ->capture_default_str();
  CLI::Option* job = command->add_option("--job", init.job, "Like JOB, but writes keys such as host instead of url")->excludes(topic);
  command->add_option("JOB", init.job, "The name of the job and its file. Without it, init writes sluice.toml and two connector files")
      ->excludes(topic, job)
      ->each([&init](const std::string&) { init.writes_urls = true; });
  command->add_option("--edition", init.edition, "The edition of the defaults")
      ->capture_default_str()
      ->check(CLI::Range(std::int64_t{1}, config::kNewestEdition));
  command->add_option("--dir", init.dir, "Directory to write to; created if missing")->capture_default_str();
  command->add_flag("--full", init.full, "List every setting, not only those that the job needs");
  command->add_option("--plugin-path", init.plugin_path, "Search this directory for plugins first; may be repeated");
}

void add_config_argument(CLI::App& command, std::filesystem::path& config) {
  CLI::Option* option = add_config_option(command, config);
  command.add_option("FILE", config, "A job file, instead of --config")->excludes(option);
}

void add_job_arguments(CLI::App& command, std::filesystem::path& config, std::vector<std::filesystem::path>& further) {
  CLI::Option* option = add_config_option(command, config);
  const auto take = [&config, &further](const std::vector<std::string>& paths) {
    // A daemon that runs several files takes a missing one for a removed job.
    for (const std::string& path : paths) {
      if (std::error_code ignored; paths.size() > 1 && !std::filesystem::exists(path, ignored))
        throw CLI::ValidationError(path + " does not exist");
    }
    config = paths.front();
    further.assign(paths.begin() + 1, paths.end());
  };
  command.add_option_function<std::vector<std::string>>("FILE", take, "Job files or directories of them, instead of --config")
      ->excludes(option);
}

void add_daemon_commands(CLI::App& app, CommandLine& line) {
  auto& run = line.make<RunOptions>();
  CLI::App* command = add_command(app, line, "run", "Run the daemon in the foreground until SIGTERM",
                                  [&run](const Console& console) -> Result<ExitCode> { run_daemon(console, run); });
  add_job_arguments(*command, run.config, run.further_jobs);
  command->add_option("--pid-file", run.pid_file, "Write the process id to this file; removed at exit");
  command->add_flag("--check-plugins", run.check_plugins, "Detect plugin API violations at run time (slower)");
  CLI::Option* drained =
      command->add_flag("--until-drained", run.until_drained, "Exit when the sources have finished and all records are delivered");
  command->add_flag("--strict", run.strict, "Exit with 1 on dead letters, skipped records, missing input and warnings")->needs(drained);
  command->add_flag("--fresh", run.fresh, "First discard the job's topics, positions and dead letters, to load everything again")
      ->needs(drained);
  command
      ->add_option("--idle-seconds", run.idle_seconds,
                   "Idle time of a source that cannot say when it has finished; if given, of every source")
      ->each([&run](const std::string&) { run.idle_seconds_given = true; })
      ->capture_default_str()
      ->check(CLI::Range(0.1, 86400.0))
      ->needs(drained);

  auto& config = line.make<std::filesystem::path>();
  config = "sluice.toml";
  auto& further = line.make<std::vector<std::filesystem::path>>();
  auto& expand = line.make<bool>();
  command = add_command(app, line, "check", "Validate the daemon and connector configuration without starting anything",
                        [&](const Console& console) { return check(console, config, expand, further); });
  command->add_flag("--expand", expand, "Print each connector with the settings that its job file and its edition add");
  add_job_arguments(*command, config, further);
  command = add_command(app, line, "doctor", "Check the host, the data directory and each connector's back end",
                        [&config](const Console& console) { return doctor(console, config); });
  add_config_argument(*command, config);
}

void add_transform_commands(CLI::App& app, CommandLine& line) {
  auto& options = line.make<PreviewOptions>();
  CLI::App* show = add_command(app, line, "preview", "Show records after each transform of a job, and what each sink gets",
                               [&options](const Console& console) { return preview(console, options); });
  show->add_option("KEY", options.key, "A job's file or name, or a connector's key")->required();
  CLI::Option* input =
      show->add_option("--input", options.input, "A file for a job that reads files, or else one payload per line; - is standard input");
  show->add_flag("--records", options.records, "The input lines are JSON records, as `consume` prints them")->needs(input);
  show->add_option("--topic", options.topic, "STREAM/TOPIC to read from the daemon; the default is a sink's first topic")
      ->transform(topic_argument);
  show->add_option("--source", options.source, "The source that reads the input, if the job has several")->type_name("NAME");
  show->add_option("--now", options.now, "The current time, in RFC 3339")->capture_default_str();
  show->add_option("--limit", options.limit, "Maximum number of records")->capture_default_str()->check(CLI::Range(1, 1000));

  auto& files = line.make<std::vector<std::string>>();
  CLI::App* test = add_command(app, line, "test", "Run test cases against a job's transforms, without a daemon",
                               [&options, &files](const Console& console) { return test_transforms(console, options.config, files); });
  test->add_option("FILE", files, "A job's file or name, and TOML files with [[cases]]; the default is JOB.test.toml")->required();
  for (CLI::App* command : {show, test}) add_config_option(*command, options.config);
}

void add_backup_commands(CLI::App& app, CommandLine& line) {
  auto& options = line.make<BackupOptions>();
  CLI::App* create = add_command(app, line, "backup", "Write a consistent copy of the data directory; the daemon may be running",
                                 [&options](const Console& console) { return create_backup(console, options); });
  create->add_option("DIR", options.directory, "New or empty directory for the backup")->required();
  create->add_flag("--verify", options.verify, "Check the existing backup in DIR instead of writing one");
  create->add_option("--wait", options.wait_seconds, "Seconds that a cluster member may take to catch up")->capture_default_str();
  create->add_option("--ca-file", options.ca_file, "PEM certificates to trust instead of the system's [env: SLUICE_CA_FILE]");
  create->add_option("--api-key-file", options.api_key_file, "File with the API key [env: SLUICE_API_KEY_FILE or SLUICE_API_KEY]");
  CLI::App* restore = add_command(app, line, "restore", "Restore a backup into an empty data directory, with new dedup keys",
                                  [&options](const Console& console) { return restore_backup(console, options); });
  CLI::Option* from = restore->add_option("DIR", options.directory, "A backup, or a copy of a data directory");
  restore->add_flag("--in-place", options.in_place, "data_dir already holds an older copy: only renew its dedup keys")->excludes(from);
  for (CLI::App* command : {create, restore}) add_config_option(*command, options.config);
}

void add_plugin_places(CLI::App& command, PluginPlaces& places) {
  command.add_option("--plugin-path", places.search, "Search this directory for plugins first; may be repeated");
  command.add_option("--config", places.config, kConfigHelp)->capture_default_str()->each([&places](const std::string&) {
    places.config_given = true;
  });
}

void add_plugin_commands(CLI::App& app, CommandLine& line) {
  CLI::App* group = app.add_subcommand("plugin", "Install, list and inspect plugins");
  group->require_subcommand(1);
  auto& places = line.make<PluginPlaces>();
  auto& name = line.make<std::string>();
  CLI::App* list = add_command(*group, line, "list", "List installed plugins and any load errors",
                               [&places](const Console& console) { return plugin_list(console, places); });
  add_plugin_places(*list, places);
  CLI::App* inspect = add_command(*group, line, "inspect", "Show a plugin's connectors and configuration keys",
                                  [&places, &name](const Console& console) { return plugin_inspect(console, places, name); });
  inspect->add_option("PLUGIN", name, "Plugin id or path")->required();
  add_plugin_places(*inspect, places);
  CLI::App* install = add_command(*group, line, "install", "Build a connector project, validate it and put it on the plugin path",
                                  [&places, &name](const Console& console) { return plugin_install(console, places, name); });
  install->add_option("DIR", name, "Project directory, with a pyproject.toml or a CMakeLists.txt")->required();
  add_plugin_places(*install, places);
  install->get_option("--plugin-path")
      ->description("Install here instead of the first directory of [plugins] path")
      ->allow_extra_args(false);
}

void add_new_commands(CLI::App& app, CommandLine& line) {
  CLI::App* group = app.add_subcommand("new", "Create a connector project from a template");
  group->require_subcommand(1);
  for (const char* kind : {"sink", "source"}) {
    auto& wanted = line.make<NewConnector>();
    wanted.kind = kind;
    CLI::App* command = add_command(*group, line, kind, fmt::format("Create a {} project in directory NAME", kind),
                                    [&wanted](const Console& console) { return new_connector(console, wanted); });
    command->add_option("NAME", wanted.name, "Lower-case words with underscores, for example acme_events")->required();
    command->add_option("--dir", wanted.dir, "Parent directory of the project")->capture_default_str();
    command->add_option("--lang", wanted.lang, "Language of the project")->check(CLI::IsMember({"cpp", "python"}))->capture_default_str();
    if (wanted.kind == "sink") command->add_flag("--mirror", wanted.mirror, "Create a C++ sink that mirrors database tables");
  }
}

void add_other_commands(CLI::App& app, CommandLine& line) {
  auto& dumping = line.make<LogDump>();
  auto& judging = line.make<LogJudging>();
  CLI::App* log = app.add_subcommand("log", "Inspect and repair partition files; stop the daemon first");
  log->require_subcommand(1);
  CLI::App* dump = add_command(*log, line, "dump", "Print the entries of a segment, a partition or a data directory",
                               [&dumping](const Console& console) { return log_dump(console, dumping); });
  dump->add_option("PATH", dumping.path, "A data directory, a partition directory or a segment file")->required();
  CLI::Option* records =
      dump->add_flag("--records", dumping.records, "Print committed records, one per line, in the format that `produce` reads");
  dump->add_option("--offset", dumping.from_offset, "First offset to print")->needs(records);
  CLI::App* verify = add_command(*log, line, "verify", "Verify checksums and report what recovery would do; changes nothing",
                                 [&judging](const Console& console) { return log_verify(console, judging); });
  verify->add_option("PATH", judging.path, "A data directory, or a partition directory in one")->required();
  verify->add_flag("--tail", judging.by_seals, "Skip sealed segments, as recovery.verify = \"tail\" does");
  CLI::App* repair = add_command(*log, line, "repair", "Truncate a corrupt partition so that it can be served; a dry run without --yes",
                                 [&judging](const Console& console) { return log_repair(console, judging); });
  repair->add_option("PATH", judging.path, "Partition directory, as printed by `log verify`")->required();
  repair->add_flag("--yes", judging.carry_out, "Apply the repair");
  for (CLI::App* command : {verify, repair}) {
    command->add_option("--runtime-dir", judging.runtime_dir, "The daemon's runtime_dir, if it is not in the default place");
  }

  auto& code = line.make<std::string>();
  auto& places = line.make<PluginPlaces>();
  CLI::App* explaining = add_command(app, line, "explain", "Explain an error code and how to resolve it",
                                     [&places, &code](const Console& console) { return explain(console, places, code); });
  explaining->add_option("CODE", code, "Error code, such as log.fenced; omit it to list all codes");
  add_plugin_places(*explaining, places);
}

}  // namespace

void add_offline_commands(CLI::App& app, CommandLine& line) {
  add_copy_command(app, line);
  add_init_command(app, line);
  add_daemon_commands(app, line);
  add_transform_commands(app, line);
  add_backup_commands(app, line);
  add_plugin_commands(app, line);
  add_new_commands(app, line);
  add_other_commands(app, line);
}

}  // namespace sluice::app
