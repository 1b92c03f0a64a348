// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/copy/copy_job.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <charconv>
#include <system_error>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <boost/json.hpp>

#include "core/base/checksum.hpp"
#include "runtime/app/commands/copy/export_job.hpp"
#include "runtime/app/commands/copy/input_files.hpp"
#include "runtime/app/commands/copy/mongodb_end.hpp"
#include "runtime/app/commands/copy/spooled_input.hpp"
#include "runtime/app/commands/copy/sqlite_address.hpp"
#include "runtime/app/commands/copy/table_name.hpp"
#include "runtime/app/commands/online/json_text.hpp"
#include "runtime/app/plugin_schemas.hpp"
#include "runtime/base/url_secrets.hpp"
#include "runtime/config/jobs/declaration.hpp"

namespace sluice::app {
namespace fs = std::filesystem;
namespace json = boost::json;
namespace {

using AddressKind = CopyAddress::Kind;

bool is_at_or_below(const std::string& path, const std::string& directory) {
  return directory.empty() || path == directory || path.starts_with(directory + "/");
}

// The job would otherwise read its own output, or --replace would delete its input.
Result<void> check_files_do_not_overlap(const CopyJob& job) {
  if (job.source.kind != job.destination.kind || job.source.is_spooled) return {};
  const bool is_local = job.source.kind == AddressKind::kLocal;
  if (!is_local && job.source.settings.at("bucket") != job.destination.settings.at("bucket")) return {};
  const auto resolved = [&](const fs::path& path) {
    std::error_code ignored;
    return (is_local ? fs::weakly_canonical(path, ignored) : path).string();
  };
  const std::string output = resolved(fs::path(job.destination.path) / job.table);
  for (const std::string& path : is_local ? job.paths : std::vector{job.source.path}) {
    const std::string input = resolved(path);
    const std::size_t wildcard = input.find_first_of(kCopyWildcards);
    const bool descends = wildcard != std::string::npos && (!is_local || input.find('/', wildcard) != std::string::npos);
    if (is_at_or_below(input, output) || is_at_or_below(output, input) || (descends && output.starts_with(input.substr(0, wildcard))))
      return fail(Errc::kInvalidArgument, fmt::format("the output directory {} overlaps the source; choose another destination", output));
  }
  return {};
}

Result<void> check_copy_arguments(const CopyJob& job) {
  const CopyOptions& options = job.options;
  if (!job.file_format.empty()) return {};
  if (options.replace && !job.can_replace()) {
    return fail(
        Errc::kInvalidArgument,
        fmt::format("{} cannot empty a table for --replace; drop it at the destination, and copy without that flag", job.sink.plugin));
  }
  if (options.append && !job.can_append())
    return fail(Errc::kInvalidArgument, "--append applies only to files; a copied table must be empty, or be replaced with --replace");
  if (job.destination.is_database()) {
    if ((job.source.is_database() || job.source.is_plugin()) && !options.format.empty())
      return fail(Errc::kInvalidArgument, "--format applies only to files; leave it out for a copy between databases");
    return {};
  }
  if (job.destination.kind == AddressKind::kS3 && job.destination.path.contains('{'))
    return fail(Errc::kInvalidArgument, "the destination's prefix must not contain {");
  return job.source.is_database() ? Result<void>() : check_files_do_not_overlap(job);
}

json::array config_literals(const std::vector<std::string>& texts) {
  json::array literals;
  for (const std::string& text : texts) literals.emplace_back(config_literal(text));
  return literals;
}

// A load takes --table literally, but the source reads SQL, where a name with a space needs quotes.
std::string source_table_entry(const std::string& name, bool is_postgres) {
  const char mark = is_postgres ? '"' : '`';
  const bool has_keyword = is_postgres && (name.starts_with("only ") || name.starts_with("ONLY "));
  if (!name.contains(' ') || has_keyword || name.find_first_of(std::string{mark, '*', '?'}) != std::string::npos) return name;
  const std::size_t dot = name.find('.');
  return dot == std::string::npos ? mark + name + mark
                                  : fmt::format("{0}{1}{0}.{0}{2}{0}", mark, name.substr(0, dot), name.substr(dot + 1));
}

JobEnd database_source_end(const CopyJob& job) {
  if (is_mongodb(job.source)) return mongodb_source_end(job);
  const bool is_postgres = job.source.kind == AddressKind::kPostgres;
  JobEnd end{.plugin = is_postgres ? "postgres_cdc_source" : "mysql_cdc_source", .plugin_config = job.source.settings};
  json::object& settings = end.plugin_config;
  std::vector<std::string> tables = job.options.tables;
  for (std::string& table : tables) table = source_table_entry(table, is_postgres);
  if (tables.empty()) tables.emplace_back(is_postgres ? "*.*" : "*");
  settings["tables"] = config_literals(tables);
  if (job.options.follow) return end;
  settings["snapshot_only"] = true;
  for (const char* unused : {"slot", "publication", "failover_slot", "cascades"}) settings[unused] = nullptr;
  if (!job.destination.is_database()) settings["mirror_protocol"] = 2;
  return end;
}

JobEnd file_source_end(const CopyJob& job) {
  const bool is_local = job.source.kind == AddressKind::kLocal;
  JobEnd end{.plugin = is_local ? "file_source" : "s3_source", .plugin_config = job.source.settings};
  json::object& settings = end.plugin_config;
  const std::string format = job.destination.is_database() ? job.options.format : "";
  // Without a format, the edition chooses one. Null removes the declaration's starting value.
  settings["format"] = nullptr;
  if (!format.empty()) settings["format"] = format == "json" ? "json_values" : format != "jsonl" ? format : is_local ? "lines" : "json";
  if (is_local) {
    std::vector<std::string> patterns(job.paths.size());
    std::ranges::transform(job.paths, patterns.begin(), input_pattern);
    settings["paths"] = config_literals(patterns);
    settings["max_line_bytes"] = "8MiB";
    settings["long_line"] = "stop";
    if (!job.options.follow && job.options.round.empty()) settings["partial_line_wait"] = "0s";
    return end;
  }
  const std::string& key = job.source.path;
  const std::size_t wildcard = key.find_first_of(kCopyWildcards);
  settings["prefix"] = config_literal(key.substr(0, wildcard));
  if (!key.empty()) settings["include"] = config_literals(wildcard == std::string::npos ? std::vector{key, key + "/*"} : std::vector{key});
  return end;
}

bool reads_json_lines(const CopyJob& job) {
  if (job.source.is_database() || job.source.is_plugin()) return false;
  if (config::has_settings(job.given_source, {{"format", json::array{"csv", "parquet", "avro"}}})) return false;
  if (job.destination.is_database() && !job.options.format.empty()) return job.options.format == "jsonl";
  const std::string name = fs::path(job.source.path).filename().string();
  const std::string extensions = name.substr(without_data_extension(name).size());
  return job.paths.size() <= 1 && (extensions.starts_with(".json") || extensions.starts_with(".ndjson"));
}

JobEnd database_sink_end(const CopyJob& job) {
  JobEnd end{.plugin = job.destination.kind == AddressKind::kPostgres ? "postgres_sink" : "mysql_sink",
             .plugin_config = job.destination.settings};
  if (job.destination.kind == AddressKind::kSqlite) end.plugin = bundled_plugin(job, "sqlite_sink");
  if (job.source.is_database()) return end;
  end.plugin_config["table"] = config_literal(job.table);
  if (!job.schema.empty()) end.plugin_config["schema"] = config_literal(job.schema);
  return end;
}

Result<JobEnd> declared_end(const UrlConnector& connector, const CopyAddress& address, const std::vector<std::string>& assignments,
                            const std::string& table) {
  for (const std::string& assignment : assignments) {
    if (const std::string key = assignment.substr(0, assignment.find('=')); connector.holds_address(address.scheme, key))
      return fail(Errc::kInvalidArgument, fmt::format("write `{}` as the {}:// URL", key, address.scheme));
  }
  SLUICE_TRY(json::object settings, connector.settings_for(address, table));
  return JobEnd{.plugin = connector.plugin, .plugin_config = std::move(settings)};
}

Result<JobEnd> source_end(const CopyJob& job) {
  if (!job.source.is_plugin()) return job.source.is_database() ? database_source_end(job) : file_source_end(job);
  // The table's name may be a placeholder, or the name of an exported file.
  const std::string table = job.options.tables.size() == 1 ? job.options.tables.front() : "";
  return declared_end(job.reader, job.source, job.options.source_settings, table);
}

// The transform that rejects each row with this field.
json::object key_field_guard(const std::string& field) {
  const json::value reason(fmt::format("--append refuses a row with the field {}, because it could replace an existing row", field));
  return {{"type", "jq"},
          {"warn_missing", false},
          {"program", fmt::format("error({})", json::serialize(reason))},
          {"when", json::object{{"field", field}, {"exists", true}}}};
}

// Replaces each secret value with a reference to a variable, such as SLUICE_SOURCE_TLS_KEY_PASSWORD.
void extract_copy_secrets(std::vector<std::string>& assignments, std::string_view prefix, const UrlConnector& connector,
                          config::Environment& secrets) {
  for (std::string& assignment : assignments) {
    const std::string key = assignment.substr(0, assignment.find('='));
    const bool is_secret = is_secret_name(key) || key == "proxy" || key == "aws.external_id" || connector.is_secret(key);
    if (!is_secret || key == assignment || assignment.contains("${env:") || assignment.contains("${file:")) continue;
    std::string variable(prefix);
    for (const unsigned char c : key) variable += std::isalnum(c) != 0 ? static_cast<char>(std::toupper(c)) : '_';
    secrets[variable] = assignment.substr(key.size() + 1);
    assignment = fmt::format("{}=${{env:{}}}", key, variable);
  }
}

// A value that is not JSON is a string.
Result<void> apply_copy_settings(const std::vector<std::string>& assignments, json::object& settings) {
  for (const std::string_view assignment : assignments) {
    const std::size_t equals = assignment.find('=');
    if (equals == 0 || equals == std::string_view::npos) return fail(Errc::kInvalidArgument, "write an option as KEY=VALUE");
    if (assignment.starts_with("connection=")) return fail(Errc::kInvalidArgument, "write the connection as the postgres:// URL");
    json::object* table = &settings;
    std::string_view key = assignment.substr(0, equals);
    for (std::size_t dot = key.find('.'); dot != std::string_view::npos; dot = key.find('.')) {
      json::value& inner = (*table)[key.substr(0, dot)];
      table = inner.is_object() ? &inner.get_object() : &inner.emplace_object();
      key.remove_prefix(dot + 1);
    }
    boost::system::error_code is_text;
    json::value value = json::parse(assignment.ends_with(R"(delimiter=\t)") ? R"("\t")" : assignment.substr(equals + 1), is_text);
    (*table)[key] = is_text ? json::value(assignment.substr(equals + 1)) : std::move(value);
  }
  return {};
}

// Releases up to 0.5 gave most copies no edition's defaults, and these settings instead. An unfinished copy needs them to resume.
void add_released_settings(const CopyJob& job, const CopyAttempt& attempt, JobRequest& request) {
  json::object& source = request.source.plugin_config;
  json::object& sink = request.sink.plugin_config;
  if (job.reads_files()) {
    if (source["format"].is_null()) source["format"] = "auto";
    if (source["format"] == "auto" || source["format"] == "csv") {
      json::value& csv = source["csv"];
      (csv.is_object() ? csv.get_object() : csv.emplace_object()).emplace("infer_types", true);
    }
  }
  if (value_field(attempt.move, "with_schema") == true) source["full_schema"] = true;
  const bool is_planned_load = attempt.load && !attempt.plan.is_null() && job.destination.kind != AddressKind::kSqlite;
  if (is_planned_load || job.output.format == "parquet") sink.emplace("native_types", true);
  if (job.output.format != "parquet") return;
  sink.emplace("narrow_numbers", true);
  if (reads_json_lines(job)) sink.emplace("infer_types", true);
}

Result<void> parse_copy_addresses(CopyJob& job, const config::Environment& environment) {
  const std::vector<std::string>& rest = job.options.rest;
  const auto parse = [&](const std::string& text, const char* role, const char* variable) {
    Result<CopyAddress> address = parse_copy_address(text, variable, environment);
    if (!address) address.error().with("argument", role);
    return address;
  };
  const std::optional<CopyAddress> spooled = parse_spooled_address(job.options.source);
  if (spooled && (job.options.follow || !job.options.save.empty() || rest.size() > 1))
    return fail(Errc::kInvalidArgument,
                fmt::format("{} is read once, so it cannot have --follow, --save or further sources", spooled->shown));
  SLUICE_TRY(job.source, spooled ? Result<CopyAddress>(*spooled) : parse(job.options.source, "SOURCE", "SLUICE_SOURCE_PASSWORD"));
  if (is_mongodb(job.source)) SLUICE_CHECK(check_mongodb_source(job));
  if (job.source.is_declared() && !is_mongodb(job.source)) job.source.kind = AddressKind::kPlugin;
  SLUICE_TRY(job.destination, job.writes_standard_output() ? Result<CopyAddress>(standard_output_address())
                                                           : parse(rest.back(), "DESTINATION", "SLUICE_DESTINATION_PASSWORD"));
  job.destination = as_sqlite_address(job.destination);
  if (job.destination.kind == AddressKind::kLocal) SLUICE_CHECK(check_not_a_workbook(job.destination.path));
  if (job.source.kind == AddressKind::kLocal) job.paths.push_back(job.source.path);
  for (std::size_t i = 0; i + 1 < rest.size(); ++i) {
    SLUICE_TRY(const CopyAddress further, parse(rest[i], "SOURCE", "SLUICE_SOURCE_PASSWORD"));
    if (job.paths.empty() || further.kind != AddressKind::kLocal)
      return fail(Errc::kInvalidArgument, "expected one SOURCE and one DESTINATION; only local files can be several sources");
    job.paths.push_back(further.path);
  }
  return {};
}

Result<void> find_declared_connectors(CopyJob& job) {
  const auto find = [&](const CopyAddress& address, config::ConnectorType type, const char* role) {
    Result<UrlConnector> found = find_url_connector(*job.make_catalog(), address.scheme, type);
    if (!found) found.error().with("argument", role);
    return found;
  };
  if (job.source.is_plugin()) {
    SLUICE_TRY(job.reader, find(job.source, config::ConnectorType::kSource, "SOURCE"));
  }
  if (job.destination.is_declared()) {
    SLUICE_TRY(job.sink, find(job.destination, config::ConnectorType::kSink, "DESTINATION"));
  }
  // A copy that starts over discards the records in its work directory.
  const config::JobDeclaration& source = job.reader.declaration;
  const char* const obstacle = source.acknowledges ? "removes the messages that it has read, so a failed copy would lose them"
                               : !source.topics.empty() || source.produces == config::RecordKind::kChanges
                                   ? "does not send the rows of one table"
                                   : nullptr;
  if (obstacle == nullptr) return {};
  return fail(Error(Errc::kInvalidArgument, fmt::format("{} {}; create a job with `sluice init`", job.reader.plugin, obstacle))
                  .with("argument", "SOURCE"));
}

}  // namespace

bool CopyJob::repeats_rows() const {
  if (!destination.is_declared() || (source.is_database() && sink.is_mirror())) return false;
  const json::value* const id = request.sink.plugin_config.if_contains(sink.declaration.url.idempotent_with);
  return !sink.descriptor.replay_idempotent && !sink.descriptor.own_positions &&
         (id == nullptr || id->is_null() || *id == "" || *id == false);
}

std::shared_ptr<plugin::PluginCatalog> CopyJob::make_catalog(const fs::path& copy_dir) const {
  config::DaemonConfig daemon;
  std::error_code ignored;
  for (const fs::path& directory : options.plugin_path) daemon.plugin_path.push_back(fs::absolute(directory, ignored));
  return make_plugin_catalog(daemon, copy_dir);
}

bool CopyJob::can_keep_rows() const {
  if (can_append() || !destination.is_database()) return false;
  return !destination.is_declared() || sink.has_setting("keep_existing_rows");
}

std::string CopyJob::run_prefix() const {
  // A sink that was built with the SDK of release 0.4 reads this prefix instead of SLUICE_KEEP_EXISTING_ROWS.
  if (lacks_keep_rows_setting() && !options.replace) return "copy_keep_rows_";
  const std::string name = fmt::format("{}.{}", schema.empty() ? "public" : schema, table);
  return source.is_database() ? "copy_" : fmt::format("copy_t{:016x}_", xxh3_64(as_bytes(name)));
}

std::string CopyJob::key() const {
  const std::string identity =
      fmt::format("{::?}", std::array{source.identity, destination.identity, options.format, fmt::format("{::?}", paths),
                                      fmt::format("{::?}", options.tables), fmt::format("{::?}", options.source_settings),
                                      fmt::format("{::?}", options.destination_settings), fmt::to_string(options.follow)});
  const std::string encoding = file_format.empty() ? options.compression + (options.spreadsheet ? "'" : "") : "";
  const std::string sheets = options.sheets.empty() ? "" : fmt::format("{::?}", options.sheets);
  return fmt::format("{:016x}", xxh3_64(as_bytes(identity + encoding + options.query + sheets +
                                                 (options.dry_run        ? "dry run"
                                                  : options.save.empty() ? ""
                                                                         : "save"))));
}

std::int64_t CopyJob::edition_of(const CopyAttempt& attempt) const {
  return attempt.edition != 0 ? attempt.edition : destination.is_declared() ? 2 : 1;
}

JobRequest CopyJob::request_for_run(const CopyAttempt& attempt) const {
  JobRequest out = request;
  out.edition = edition_of(attempt);
  if (!attempt.relies_on_edition) add_released_settings(*this, attempt, out);
  out.unique_name = attempt.slot;
  if (source.kind == AddressKind::kPostgres && !out.source.plugin_config.contains("snapshot_readers"))
    out.source.plugin_config.emplace("jobs", options.jobs);
  out.source.connector["key"] = "source";
  out.sink.connector["key"] = attempt.run;
  out.sink.connector["verify"] = nullptr;
  for (JobEnd* end : {&out.source, &out.sink}) {
    end->connector["failure"] = json::object{{"record", "stop"}};
    if (!options.follow) end->connector["restart"] = json::object{{"enabled", false}};
  }
  // The source can gain a table after the command has checked the destination.
  if (can_keep_rows()) out.sink.plugin_config["keep_existing_rows"] = !attempt.replaces;
  if (source.is_database() && destination.kind == AddressKind::kPostgres) out.sink.plugin_config.emplace("jobs", options.jobs);
  // A foreign key fails the copy by itself if it rejects a row. The command validates the restored keys, and has no deadline for that.
  if (source.is_database() && destination.kind == AddressKind::kPostgres && !options.follow)
    out.sink.plugin_config["check_foreign_keys"] = false;
  if (attempt.appends && !source.is_database() && !sink.declaration.url.key_field.empty())
    out.sink.connector["transforms"].emplace_array().emplace_back(key_field_guard(sink.declaration.url.key_field));
  if (value_field(attempt.move, "with_schema") == true && options.follow && source.kind == AddressKind::kPostgres)
    out.source.plugin_config.emplace("defer_tables", true);
  stage_files(*this, attempt, out);
  if (source.is_database() && options.follow) return out;
  if (source.is_sql() && destination.is_sql() && attempt.replaces) out.source.plugin_config["snapshot_as_reload"] = true;
  // Delivered records are deleted at once, and the source waits at `hard_bytes`. A database's largest row must fit below that.
  const json::object retention{{"bytes", "1MiB"}, {"hard_bytes", source.is_database() ? "1GiB" : "128MiB"}};
  out.source.connector["streams"].emplace_array().emplace_back(
      json::object{{"stream", "copy"}, {"topic", "records"}, {"segment_bytes", "16MiB"}, {"retention", retention}});
  return out;
}

Result<CopyJob> make_copy_job(const CopyOptions& options, const config::Environment& environment) {
  CopyJob job{.options = options};
  // The application may already use the target, so --finish never starts over.
  job.options.follow = options.follow || options.finish;
  job.options.fresh = options.fresh && !options.finish;
  if (options.with_schema) job.options.type_rules = std::exchange(job.options.types, {});
  SLUICE_CHECK(parse_copy_addresses(job, environment));
  SLUICE_CHECK(find_declared_connectors(job));
  for (const CopyAddress* address : {&job.source, &job.destination}) {
    if (address->password) job.secrets[address->password_variable] = *address->password;
  }
  extract_copy_secrets(job.options.source_settings, "SLUICE_SOURCE_", job.reader, job.secrets);
  extract_copy_secrets(job.options.destination_settings, "SLUICE_DESTINATION_", job.sink, job.secrets);
  SLUICE_CHECK(apply_copy_settings(job.options.source_settings, job.given_source));
  SLUICE_CHECK(apply_copy_settings(job.options.destination_settings, job.given_sink));
  SLUICE_CHECK(choose_export(job));
  if (!job.source.is_database() && job.table.empty()) SLUICE_CHECK(choose_copy_table(job));
  SLUICE_CHECK(check_copy_arguments(job));
  job.request = {.topic = "copy/records", .plugin_path = options.plugin_path, .edition = config::kNewestEdition};
  SLUICE_TRY(job.request.source, source_end(job));
  if (const auto given = environment.find(kEditionVariable); given != environment.end())
    std::from_chars(given->second.data(), given->second.data() + given->second.size(), job.request.edition);
  if (job.destination.is_declared()) {
    SLUICE_TRY(job.request.sink, declared_end(job.sink, job.destination, job.options.destination_settings, job.table));
  } else {
    job.request.sink = job.destination.is_sql() ? database_sink_end(job) : file_sink_end(job);
  }
  apply_export(job);
  // Decoding skips empty lines.
  if (reads_json_lines(job)) job.request.sink.connector["input_format"] = "json";
  SLUICE_CHECK(apply_copy_settings(job.options.source_settings, job.request.source.plugin_config));
  SLUICE_CHECK(apply_copy_settings(job.options.destination_settings, job.request.sink.plugin_config));
  if (job.reader.plugin == "kafka_source" && job.request.source.plugin_config.contains("group_id"))
    return fail(Errc::kInvalidArgument,
                "a failed copy would lose the records whose offsets it has committed; omit group_id, or create a job with `sluice init`");
  if (job.source.is_plugin()) SLUICE_CHECK(job.reader.check_required(job.request.source.plugin_config));
  if (job.destination.is_declared()) SLUICE_CHECK(job.sink.check_required(job.request.sink.plugin_config));
  return job;
}

}  // namespace sluice::app
