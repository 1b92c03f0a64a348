// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <array>
#include <cctype>
#include <deque>
#include <filesystem>
#include <map>
#include <set>

#include <fmt/format.h>
#include <boost/json/serialize.hpp>

#include "runtime/base/files.hpp"
#include "runtime/base/text.hpp"
#include "runtime/config/bind.hpp"
#include "runtime/config/cluster_rules.hpp"
#include "runtime/config/deferred_translation.hpp"
#include "runtime/config/environment.hpp"
#include "runtime/config/jobs/declaration.hpp"
#include "runtime/config/jobs/job_file.hpp"
#include "runtime/config/jobs/job_readings.hpp"
#include "runtime/config/jobs/job_set.hpp"
#include "runtime/config/jobs/safeguards.hpp"
#include "runtime/config/json_schema.hpp"
#include "runtime/config/judges.hpp"
#include "runtime/config/keys/backend_schema.hpp"
#include "runtime/config/keys/cluster_schema.hpp"
#include "runtime/config/known_plugins.hpp"
#include "runtime/config/module_support.hpp"
#include "runtime/config/plugin_config.hpp"
#include "runtime/config/plugin_paths.hpp"
#include "runtime/config/reading.hpp"
#include "runtime/config/referenced_files.hpp"
#include "runtime/config/references.hpp"
#include "runtime/config/resolved_settings.hpp"
#include "runtime/config/restrictions/restrictions.hpp"
#include "runtime/config/schemas.hpp"
#include "runtime/config/secrets.hpp"
#include "runtime/config/suggest.hpp"
#include "runtime/config/toml/toml_reader.hpp"
#include "runtime/config/transform_config.hpp"
#include "runtime/config/tree_json.hpp"
#include "runtime/config/urls/url_setting.hpp"
#include "runtime/config/validate.hpp"

namespace sluice::config {
namespace {

constexpr std::size_t kConnectorFilesMax = 1000;
constexpr std::size_t kFindingBytesMax = 4096;
// Masking single letters would leave no message readable.
constexpr std::size_t kMaskedBytesMin = 4;
constexpr std::string_view kPluginConfigKey = "plugin_config";

Origin origin_of_file(const std::string& file) {
  Origin out;
  out.file = file;
  return out;
}

// Whether the name of an ignored file is probably a mistake. Names such as orders.toml.bak, orders.toml.disabled and orders.toml~ are not.
bool is_misnamed_connector_file(const std::filesystem::path& path) {
  constexpr std::array kEndings{".toml", ".toml ",     ".toml.", ".toml.txt", ",toml", ".tml",
                                ".tom",  ".toml.conf", ".tmol",  ".toaml",    ".tomll"};
  std::string name = path.filename().string();
  std::ranges::transform(name, name.begin(), [](unsigned char c) { return static_cast<char>(std::tolower(c)); });
  return std::ranges::any_of(kEndings, [&](const char* ending) { return name.ends_with(ending); });
}

std::vector<std::filesystem::path> connector_files(const std::filesystem::path& folder, std::vector<Finding>& findings) {
  std::vector<std::filesystem::path> out;
  std::error_code error;
  if (!std::filesystem::exists(folder, error) && !error) {
    findings.push_back({.severity = Severity::kWarning,
                        .origin = origin_of_file(folder.string()),
                        .message = "the directory does not exist, so no connectors are defined"});
    return out;
  }
  std::set<std::filesystem::path> misnamed;
  for (std::filesystem::directory_iterator entry(folder, error), end; !error && entry != end; entry.increment(error)) {
    const std::filesystem::path& path = entry->path();
    const bool is_hidden = path.filename().string().starts_with('.');
    std::error_code ignored;
    if (is_hidden || entry->is_directory(ignored)) continue;
    if (path.extension() == ".toml") {
      out.push_back(path);
    } else if (is_misnamed_connector_file(path)) {
      misnamed.insert(path);
    }
  }
  for (const std::filesystem::path& path : misnamed) {
    findings.push_back({.severity = Severity::kWarning,
                        .origin = origin_of_file(path.string()),
                        .message = "the file is ignored; rename it so that it ends in `.toml`, in lower case"});
  }
  if (error) findings.push_back(error_at(origin_of_file(folder.string()), fmt::format("cannot be read: {}", error.message())));
  std::ranges::sort(out);
  if (out.size() > kConnectorFilesMax) {
    findings.push_back(
        error_at(origin_of_file(folder.string()), fmt::format("has {} files; the first {} are used", out.size(), kConnectorFilesMax)));
    out.resize(kConnectorFilesMax);
  }
  return out;
}

std::vector<std::filesystem::path> files_of_daemon(const DaemonConfig& daemon, std::vector<Finding>& findings) {
  if (runs_one_job_file(daemon)) return {daemon.file};
  if (!runs_job_set(daemon)) return connector_files(daemon.connectors_dir, findings);
  for (const std::filesystem::path& path : daemon.job_paths) {
    // Reports an unreadable directory and misnamed files.
    if (!path.has_filename()) (void)connector_files(path, findings);
  }
  return job_set_files(daemon.job_paths);
}

ConnectorReading open_file(const std::filesystem::path& path) {
  ConnectorReading out{.key = path.stem().string(), .file = path.string(), .tree = {}, .config = {}, .findings = {}};
  const auto contents = files::read(path);
  if (!contents) {
    out.findings.push_back(error_at(origin_of_file(out.file), fmt::format("cannot be read: {}", contents.error().message())));
    return out;
  }
  out.text = *contents;
  auto parsed = parse_toml(*contents, out.file);
  if (!parsed) {
    out.findings.push_back(std::move(parsed).error());
    return out;
  }
  out.tree = *std::move(parsed);
  const Tree* key = out.tree->find("key");
  if (key != nullptr && key->get<std::string>() != nullptr && is_connector_key(*key->get<std::string>()))
    out.key = *key->get<std::string>();
  return out;
}

// Two files with one key: neither is taken, for nobody can say which was meant.
void reject_doubles(std::vector<ConnectorReading>& readings) {
  std::map<std::string, std::vector<ConnectorReading*>> by_key;
  for (ConnectorReading& reading : readings) {
    const Tree* key = reading.tree ? reading.tree->find("key") : nullptr;
    if (key != nullptr && key->get<std::string>() != nullptr) by_key[*key->get<std::string>()].push_back(&reading);
  }
  for (const auto& [key, same] : by_key) {
    if (same.size() < 2) continue;
    for (ConnectorReading* reading : same) {
      std::vector<std::string> others;
      for (const ConnectorReading* other : same) {
        if (other != reading) others.push_back(to_string(other->tree->find("key")->origin));
      }
      reading->findings.push_back(
          error_at(reading->tree->find("key")->origin,
                   fmt::format("the key `{}` is also used at {}; both files are rejected: give each connector its own key",
                               clean_text(key, kConnectorKeyBytesMax), fmt::join(others, ", "))));
    }
  }
}

void apply_defaults(Tree& tree, const Tree& defaults) {
  Tree sections = defaults;
  std::erase_if(*sections.get<Tree::Table>(), [](const TreeMember& member) { return member.key == "topic"; });
  merge_below(tree, sections);
  const Tree* topic = defaults.find("topic");
  Tree* streams = tree.find("streams");
  if (topic == nullptr || streams == nullptr || streams->get<Tree::Array>() == nullptr) return;
  for (Tree& stream : *streams->get<Tree::Array>()) merge_below(stream, *topic);
}

// Turns one parsed file into a configuration.
class ConnectorReader {
 public:
  ConnectorReader(const DaemonConfig& daemon, const Environment& environment, ConnectorReading& reading, const AllowList* allowed = nullptr)
      : daemon_(daemon), environment_(environment), reading_(reading), allowed_(allowed) {}

  // First: the variables. Answers the plugin that read() has to know, or nothing.
  std::set<WantedPlugin> lay_over(const std::vector<EnvironmentVariable>& variables, ReadFor purpose = ReadFor::kRunning) {
    std::vector<EnvironmentVariable> own;
    for (const EnvironmentVariable& variable : variables) {
      const bool names_plugin_config = variable.segments.size() > 2 && equals_ignoring_case(variable.segments[2], kPluginConfigKey);
      (names_plugin_config ? for_plugin_ : own).push_back(variable);
    }
    Tree& tree = *reading_.tree;
    if (!expand()) return {};
    refuse_foreign_key(tree, own);
    overlay(tree, connector_schema(), own, 2, reading_.findings);
    resolve_plugin_path(tree);
    // Only the node that runs a connector needs the pinned version. validate() reports a malformed pin.
    const bool runs_elsewhere = purpose == ReadFor::kRunning && is_pinned_elsewhere(daemon_, text_at(tree, "node"));
    if (std::string pin = text_at(tree, "plugin_version"); !runs_elsewhere && is_version_pin(pin)) pin_ = std::move(pin);
    const std::string plugin = wanted_plugin(tree);
    if (plugin.empty()) return {};
    return {WantedPlugin(plugin, pin_)};
  }

  void read(const KnownPlugins& plugins, const std::vector<std::string>& keys, ReadFor purpose = ReadFor::kRunning) {
    if (is_untranslated_) return;
    Tree& tree = *reading_.tree;
    const std::optional<PluginConnector> plugin = find_plugin(tree, plugins);
    if (plugin) apply_edition(*plugin, tree);
    if (expansion_.empty()) expansion_ = boost::json::serialize(tree_to_json(tree));
    std::vector<std::string> secret_files = secret_file_paths(tree);
    secret_files.insert(secret_files.end(), translated_files_.begin(), translated_files_.end());
    Tree plugin_tree = take_plugin_config(tree);
    if (purpose == ReadFor::kRunning && is_pinned_elsewhere(daemon_, text_at(tree, "node"))) {
      plugin_config_.json = "{}";  // its secret files need not exist on this host
      std::erase_if(*tree.get<Tree::Table>(), is_chain_key);
      secret_files.clear();
    } else if (plugin && purpose == ReadFor::kDryRun) {
      read_for_dry_run(*plugin, plugin_tree);
    } else if (plugin) {
      read_plugin_config(*plugin, plugin_tree);
    } else {
      // Nothing to hold it against; whether its references resolve can be told all the same.
      resolve(plugin_tree, reading_.findings);
    }
    resolve(tree, reading_.findings);
    collect_secrets(tree, connector_schema(), "", secrets_);
    validate(tree, connector_schema(), "", reading_.findings);
    const Safeguards safeguards =
        plugin ? safeguards_of(daemon_, *plugin, tree, plugin_config_.json, written_config_json_, reading_.findings) : Safeguards();
    const bool node_local = plugin && (plugin->node_local || safeguards.has_local_setting);
    if (purpose != ReadFor::kDryRun) check_pinned_node(daemon_, tree, node_local, keys, reading_.findings);
    check_written(tree, reading_.findings);
    if (daemon_.defaults != nullptr) apply_defaults(tree, *daemon_.defaults);
    if (daemon_.kafka) check_on_kafka(*daemon_.kafka, tree, reading_.findings);
    settings_.merge(resolve_settings(tree, connector_schema()));
    fill_defaults(tree, connector_schema());
    check_relations(tree, reading_.findings);
    check_routing_sink(tree, plugin_config_.json, reading_.findings);
    check_steps_on_documents(tree, plugin_config_.json, reading_.findings);
    check_mirror_module(tree, reading_.findings);
    finish(read_chain());
    if (reading_.config) describe(*reading_.config, plugin ? plugin->config_schema_json : "", secret_files);
    if (!reading_.config || !plugin) return;
    reading_.config->safeguards = safeguards;
    reading_.config->node_local = node_local;
    reading_.config->parallel = plugin->parallel;
    reading_.config->resolved_plugin = plugin->resolved;
  }

  void read_only_transforms() {
    if (!expand()) return;
    Tree& tree = *reading_.tree;
    std::erase_if(*tree.get<Tree::Table>(),
                  [](const TreeMember& member) { return !is_chain_key(member) && member.key != "edition" && member.key != "event"; });
    resolve(tree, reading_.findings);
    collect_secrets(tree, connector_schema(), "", secrets_);
    ConnectorConfig config;
    config.transforms_json = read_chain();
    config.secrets = secrets_.values;
    mask_findings();
    if (!has_errors(reading_.findings)) reading_.config = std::move(config);
  }

 private:
  static bool is_chain_key(const TreeMember& member) { return std::ranges::count(kChainSettings, member.key) > 0; }

  bool expand() {
    if (reading_.tree->find(kDeferredTable) == nullptr) return true;
    expansion_ = boost::json::serialize(tree_to_json(*reading_.tree));  // it is shown, so it must not have resolved values
    ReferenceReader references{environment_, allowed_};
    is_untranslated_ = !expand_deferred(*reading_.tree, references, reading_.findings);
    reading_.lacks_access |= references.has_failed;
    translated_files_ = std::move(references.files);
    return !is_untranslated_;
  }

  void resolve(Tree& tree, std::vector<Finding>& findings) {
    const std::size_t before = findings.size();
    resolve_references(tree, environment_, findings, allowed_);
    reading_.lacks_access |= findings.size() > before;
  }

  void describe(ConnectorConfig& config, std::string_view plugin_schema_json, const std::vector<std::string>& secret_files) {
    // A relative path has been made absolute, and nodes may keep their files in different directories.
    settings_["plugin"].value = std::filesystem::path(config.plugin).filename().string();
    // Nodes of different releases compare a digest of this text, so it omits every value that is declared secret.
    std::vector<std::string> omitted = secrets_.values;
    omitted.insert(omitted.end(), secrets_.plain_entries.begin(), secrets_.plain_entries.end());
    config.loaded = {reading_.text,
                     settings_text(settings_),
                     settings_text_without(settings_, std::move(omitted)),
                     expansion_,
                     reading_.job,
                     reading_.job_data_dir,
                     reading_.notes};
    config.referenced_files = referenced_files(config, plugin_schema_json, secret_files, allowed_);
  }

  // Compiling the chain reads its files, so they are checked first.
  std::string read_chain() {
    const std::size_t before = reading_.findings.size();
    if (allowed_ != nullptr) restrict_formats(*allowed_, *reading_.tree, reading_.findings);
    reading_.lacks_access |= reading_.findings.size() > before;
    return reading_.findings.size() == before ? read_transforms(*reading_.tree, secrets_, reading_.findings) : std::string();
  }

  void mask_findings() {
    // Values of secret keys are never put into messages, but a faulty value of another key may be a URL with a password in it.
    std::vector<std::string> masked = secrets_.values;
    std::erase_if(masked,
                  [](const std::string& secret) { return secret.size() < kMaskedBytesMin && secret.find(':') == std::string::npos; });
    // A reference that could not be resolved is still in its secret key, and the message must be able to name it.
    std::erase_if(masked, is_one_reference);
    for (Finding& finding : reading_.findings) finding.message = clean_text(finding.message, kFindingBytesMax, masked);
  }

  void finish(std::string transforms_json) {
    mask_findings();
    if (!has_errors(reading_.findings)) {
      reading_.config = bind_connector(*reading_.tree);
      reading_.config->plugin_config_json = std::move(plugin_config_.json);
      reading_.config->plugin_config_origins = std::move(plugin_config_.origins);
      reading_.config->transforms_json = std::move(transforms_json);
      reading_.config->event_json = event_setting(*reading_.tree);
      reading_.config->secrets = secrets_.values;
    }
    if (allowed_ == nullptr) warn_of_literals(reading_.file, secrets_.literals, reading_.findings);
  }

  // The key says which variables belong to this file, so it can come from nowhere else.
  void refuse_foreign_key(Tree& tree, std::vector<EnvironmentVariable>& variables) {
    const auto names_key = [](const EnvironmentVariable& variable) {
      return variable.segments.size() == 3 && equals_ignoring_case(variable.segments[2], "key");
    };
    for (const EnvironmentVariable& variable : variables) {
      Origin origin;
      origin.variable = variable.name;
      if (names_key(variable)) reading_.findings.push_back(error_at(origin, "the key of a connector can be changed only in its file"));
    }
    std::erase_if(variables, names_key);
    const Tree* key = tree.find("key");
    const std::string* text = key == nullptr ? nullptr : key->get<std::string>();
    if (text == nullptr || text->find("${") == std::string::npos) return;
    reading_.findings.push_back(error_at(key->origin, "`key` must be a literal; it cannot be a reference"));
  }

  // A relative path of a plugin is relative to the connector file, wherever the daemon was started.
  void resolve_plugin_path(Tree& tree) const {
    Tree* plugin = tree.find("plugin");
    std::string* path = plugin == nullptr ? nullptr : plugin->get<std::string>();
    if (path != nullptr) *path = plugin_relative_to(reading_.file, *path);
  }

  Tree take_plugin_config(Tree& tree) {
    if (const Tree* found = tree.find(kPluginConfigKey)) {
      Tree out = *found;
      std::erase_if(*tree.get<Tree::Table>(), [](const TreeMember& member) { return member.key == kPluginConfigKey; });
      return out;
    }
    return {Tree::Table{}, tree.origin};
  }

  // The text at `key` with its references resolved; validate() reports later what is wrong with it.
  std::string text_at(const Tree& tree, std::string_view key) const {
    const Tree* found = tree.find(key);
    if (found == nullptr) return {};
    Tree copy = *found;
    std::vector<Finding> reported_later;
    resolve_references(copy, environment_, reported_later, allowed_);
    const auto* text = copy.get<std::string>();
    return text == nullptr || !reported_later.empty() ? std::string() : *text;
  }

  std::string wanted_plugin(const Tree& tree) const {
    const std::string type = text_at(tree, "type");
    return type == "source" || type == "sink" ? text_at(tree, "plugin") : std::string();
  }

  // The connector that the file names, if its plugin can tell; otherwise reported, or left to validate() where a key is missing.
  std::optional<PluginConnector> find_plugin(const Tree& tree, const KnownPlugins& plugins) {
    const std::string plugin = wanted_plugin(tree);
    const std::string type = text_at(tree, "type");
    if (plugin.empty()) return std::nullopt;
    return choose_connector(plugins, {plugin, pin_}, type == "sink" ? ConnectorType::kSink : ConnectorType::kSource,
                            text_at(tree, "connector"), tree, reading_.findings);
  }

  // A document without `edition` does not depend on the job declaration, which may even be invalid.
  void apply_edition(const PluginConnector& plugin, Tree& tree) {
    const Tree* const written = tree.find("edition");
    if (written == nullptr) return;
    if (written->get<std::string>() != nullptr)
      return reading_.findings.push_back(error_at(written->origin, "`edition` must be a literal integer"));
    if (written->get<std::int64_t>() == nullptr) return;
    const boost::json::object settings = object_at(tree_to_json(tree).as_object(), kPluginConfigKey);
    const auto declaration = declaration_for_settings(plugin, settings);
    if (!declaration) return reading_.findings.push_back(error_at(written->origin, declaration.error().message()));
    merge_below(tree, json_to_tree(default_settings(*declaration, *written->get<std::int64_t>(), /*is_in_job=*/false, settings), *written));
  }

  void read_plugin_config(const PluginConnector& plugin, Tree& tree) {
    auto schema = schema_from_json(plugin.config_schema_json);
    if (!schema) {
      reading_.findings.push_back(
          error_at(reading_.tree->find("plugin")->origin, fmt::format("`{}` cannot be used: {}", plugin.id, schema.error().message())));
      return;
    }
    std::vector<Finding> findings;
    declare_url(plugin, *schema);
    // The whole document as a table with one member, so that variables and resolved settings begin with plugin_config.
    Schema wrapper{.kind = Kind::kTable};
    wrapper.members.push_back(*schema);
    wrapper.members.front().name = kPluginConfigKey;
    Tree document(Tree::Table{}, tree.origin);
    document.get<Tree::Table>()->push_back({.key = std::string(kPluginConfigKey), .key_origin = tree.origin, .value = std::move(tree)});
    overlay(document, wrapper, for_plugin_, 2, findings);
    resolve(document, findings);
    Tree& written = *document.find(kPluginConfigKey);
    written.origin.job_table = reading_.tree->origin.job_table;
    const bool has_address = translate_url(plugin, *schema, written, secrets_, findings);
    collect_secrets(written, *schema, settings_table(written.origin), secrets_);
    if (!has_address) {
      reading_.findings.insert(reading_.findings.end(), findings.begin(), findings.end());
      return;
    }
    validate(written, *schema, settings_table(written.origin), findings);
    settings_.merge(resolve_settings(document, wrapper));
    const std::filesystem::path directory = std::filesystem::path(reading_.file).parent_path();
    written_config_json_ = boost::json::serialize(tree_to_json(written));
    plugin_config_ = to_plugin_config(resolve_plugin_paths(written, plugin.config_schema_json, directory), findings);
    if (!has_errors(findings)) judge_by_json_schema(plugin_config_, plugin.config_schema_json, findings);
    const std::size_t before = findings.size();
    if (allowed_ != nullptr) restrict_plugin_config(*allowed_, plugin, written, findings);
    reading_.lacks_access |= findings.size() > before;
    reading_.findings.insert(reading_.findings.end(), findings.begin(), findings.end());
  }

  // An unreadable reference in the plugin's settings stays as it is written. Any other setting with one is left out, unless a step uses it.
  void read_for_dry_run(const PluginConnector& plugin, Tree& settings) {
    const std::string written = boost::json::serialize(tree_to_json(settings));
    std::vector<Finding> earlier = reading_.findings;
    read_plugin_config(plugin, settings);
    reading_.findings = std::move(earlier);
    if (!plugin_config_.json.starts_with('{')) plugin_config_.json = written;
    std::erase_if(*reading_.tree->get<Tree::Table>(), [&](TreeMember member) {
      std::vector<Finding> unreadable;
      resolve_references(member.value, environment_, unreadable);
      return !unreadable.empty() && !is_chain_key(member) && member.key != "event" && member.key != "streams";
    });
  }

  const DaemonConfig& daemon_;
  const Environment& environment_;
  ConnectorReading& reading_;
  const AllowList* allowed_;  // null for a connector file
  std::vector<EnvironmentVariable> for_plugin_;
  std::string pin_;
  std::string expansion_;
  std::vector<std::string> translated_files_;
  bool is_untranslated_ = false;
  Secrets secrets_;
  PluginConfig plugin_config_;
  std::string written_config_json_;  // with relative paths
  ResolvedSettings settings_;
};

void read_for_validation(ConnectorReading& reading, const DaemonConfig& daemon, const SchemaSource& schemas) {
  const Environment environment = process_environment();
  ConnectorReader reader(daemon, environment, reading);
  reader.read(ask_plugins(reader.lay_over({}, ReadFor::kValidation), schemas), {}, ReadFor::kValidation);
}

ConnectorReading reading_of_stray_variable(const EnvironmentVariable& variable, const std::vector<std::string>& keys) {
  Origin origin;
  origin.variable = variable.name;
  ConnectorReading out{.key = {}, .file = to_string(origin), .tree = {}, .config = {}, .findings = {}};
  for (const char c : variable.segments[1]) out.key += static_cast<char>(c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c);
  std::string hint = did_you_mean(out.key, keys);
  if (hint.empty()) hint = keys.empty() ? "; there are no connectors" : fmt::format("; there are {}", fmt::join(keys, ", "));
  out.findings.push_back(error_at(origin, fmt::format("there is no connector `{}`{}", out.key, hint)));
  return out;
}

}  // namespace

std::vector<ConnectorReading> read_connectors(const DaemonConfig& daemon, const Environment& environment, const SchemaSource& schemas,
                                              std::vector<Finding>& folder_findings, const std::set<std::string>& only_files,
                                              ReadFor purpose) {
  std::vector<ConnectorReading> out;
  for (const auto& file : files_of_daemon(daemon, folder_findings)) out.push_back(open_file(file));
  KnownPlugins plugins = expand_job_files(out, daemon, environment, schemas, only_files);
  reject_doubles(out);
  std::vector<std::string> keys;
  for (const ConnectorReading& reading : out) keys.push_back(reading.key);

  std::map<std::string, std::vector<EnvironmentVariable>> variables;
  std::vector<ConnectorReading> strays;
  for (const EnvironmentVariable& variable : environment_variables(environment)) {
    if (variable.segments.size() < 2 || !equals_ignoring_case(variable.segments[0], "connectors")) continue;
    const auto key =
        std::ranges::find_if(keys, [&](const std::string& candidate) { return equals_ignoring_case(candidate, variable.segments[1]); });
    if (key == keys.end()) {
      strays.push_back(reading_of_stray_variable(variable, keys));
    } else {
      variables[*key].push_back(variable);
    }
  }
  if (!only_files.empty()) {
    std::erase_if(out, [&](const ConnectorReading& reading) { return !only_files.contains(reading.file); });
    strays.clear();
  }
  std::deque<ConnectorReader> readers;
  std::set<WantedPlugin> wanted;
  for (ConnectorReading& reading : out) {
    if (!reading.tree) continue;
    wanted.merge(readers.emplace_back(daemon, environment, reading).lay_over(variables[reading.key], purpose));
  }
  std::erase_if(wanted, [&](const WantedPlugin& plugin) { return plugins.contains(plugin); });
  plugins.merge(ask_plugins(wanted, schemas));
  for (ConnectorReader& reader : readers) reader.read(plugins, keys, purpose);
  if (purpose != ReadFor::kDryRun) reject_incomplete_jobs(out);
  std::ranges::move(strays, std::back_inserter(out));
  return out;
}

ConnectorReading read_connector_text(const std::filesystem::path& file, const std::string& text, const DaemonConfig& daemon,
                                     const SchemaSource& schemas) {
  ConnectorReading out{.key = file.stem().string(), .file = file.string(), .tree = {}, .config = {}, .findings = {}, .text = text};
  auto parsed = parse_toml(text, out.file);
  if (!parsed) {
    out.findings.push_back(std::move(parsed).error());
    return out;
  }
  out.tree = *std::move(parsed);
  read_for_validation(out, daemon, schemas);
  return out;
}

ConnectorReading read_connector_tree(Tree document, const DaemonConfig& daemon, const SchemaSource& schemas) {
  ConnectorReading out{.key = string_at(document, "key"), .file = document.origin.file, .tree = {}, .config = {}, .findings = {}};
  out.tree = std::move(document);
  read_for_validation(out, daemon, schemas);
  return out;
}

ConnectorReading read_definition(Tree definition, const DaemonConfig& daemon, const SchemaSource& schemas, ReadFor purpose,
                                 const std::vector<std::string>& keys) {
  ConnectorReading out{.key = string_at(definition, "key"), .file = definition.origin.file, .tree = {}, .config = {}, .findings = {}};
  if (purpose != ReadFor::kPreview) restrict_plugin_choice(definition, out.findings);
  if (has_errors(out.findings)) return out;
  out.tree = std::move(definition);
  const Environment environment = process_environment();
  ConnectorReader reader(daemon, environment, out, &daemon.definitions.allowed);
  if (purpose == ReadFor::kPreview) {
    reader.read_only_transforms();
  } else {
    reader.read(ask_plugins(reader.lay_over({}, purpose), schemas), keys, purpose);
  }
  return out;
}

}  // namespace sluice::config
