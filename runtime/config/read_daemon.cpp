// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <filesystem>
#include <optional>

#include <fmt/format.h>

#include "runtime/base/files.hpp"
#include "runtime/base/secret_masker.hpp"
#include "runtime/config/bind.hpp"
#include "runtime/config/client_config.hpp"
#include "runtime/config/encryption/key_file.hpp"
#include "runtime/config/environment.hpp"
#include "runtime/config/jobs/job_file.hpp"
#include "runtime/config/jobs/job_set.hpp"
#include "runtime/config/jobs/stand_alone.hpp"
#include "runtime/config/judges.hpp"
#include "runtime/config/keys/backend_schema.hpp"
#include "runtime/config/keys/cluster_schema.hpp"
#include "runtime/config/keys/definitions_schema.hpp"
#include "runtime/config/keys/foreign_api_schema.hpp"
#include "runtime/config/keys/http_schema.hpp"
#include "runtime/config/keys/kafka_api_schema.hpp"
#include "runtime/config/module_support.hpp"
#include "runtime/config/reading.hpp"
#include "runtime/config/references.hpp"
#include "runtime/config/resolved_settings.hpp"
#include "runtime/config/schemas.hpp"
#include "runtime/config/secrets.hpp"
#include "runtime/config/toml/toml_reader.hpp"
#include "runtime/config/validate.hpp"

namespace sluice::config {
namespace {

// Variables of connectors are laid over the connectors' own documents.
std::vector<EnvironmentVariable> daemon_variables(const Environment& environment) {
  std::vector<EnvironmentVariable> out = environment_variables(environment);
  std::erase_if(out, [](const EnvironmentVariable& variable) {
    return variable.segments.size() > 1 && equals_ignoring_case(variable.segments.front(), "connectors");
  });
  return out;
}

// A socket that nobody asked for is no reason not to start; the port serves all the same.
void check_socket(const DaemonConfig& config, const Tree& tree, std::vector<Finding>& findings) {
  const Tree* data_dir = tree.find("data_dir");
  const std::size_t size = config.http.socket.string().size();
  if (data_dir == nullptr || size <= kSocketPathBytesMax) return;
  const Tree* http = tree.find("http");
  const Tree* socket = http == nullptr ? nullptr : http->find("socket");
  const bool required = socket != nullptr || !config.http.tcp;
  findings.push_back(
      {.severity = required ? Severity::kError : Severity::kWarning,
       .origin = socket != nullptr ? socket->origin : data_dir->origin,
       .message = fmt::format("the Unix socket {} has {} bytes; the limit for a socket path is {}{}: set `http.socket` to a shorter path",
                              config.http.socket.string(), size, kSocketPathBytesMax, required ? "" : ", so the socket is disabled")});
}

// The rest is still validated, so that a misspelled [http] does not send a command to the default address.
void remove_daemon_secrets(Tree& tree) {
  std::erase_if(*tree.get<Tree::Table>(), [](const TreeMember& member) {
    return member.key == "cluster" || member.key == "backend" || member.key == "definitions" || member.key == "secrets";
  });
  Tree* http = tree.find("http");
  if (auto* table = http == nullptr ? nullptr : http->get<Tree::Table>()) {
    std::erase_if(*table, [](const TreeMember& member) { return member.key == "api_keys"; });
  }
}

// Drops trailing white space, as the CLI does. Runs before validation, so that the length and uniqueness checks see the real key.
void trim_api_keys(Tree& tree) {
  Tree* http = tree.find("http");
  Tree* keys = http == nullptr ? nullptr : http->find("api_keys");
  auto* entries = keys == nullptr ? nullptr : keys->get<Tree::Array>();
  if (entries == nullptr) return;
  for (Tree& entry : *entries) {
    Tree* key = entry.find("key");
    if (auto* text = key == nullptr ? nullptr : key->get<std::string>()) text->erase(text->find_last_not_of(" \t\r\n") + 1);
  }
}

// Absolute and without repetitions. A directory ends in a slash. Empty unless the arguments name a job set.
std::vector<std::filesystem::path> job_paths_of(const std::filesystem::path& file, FurtherJobs given) {
  std::error_code ignored;
  if (given.empty() && !std::filesystem::is_directory(file, ignored)) return {};
  given.insert(given.begin(), file);
  std::vector<std::filesystem::path> paths;
  for (const std::filesystem::path& each : given) {
    const auto path = std::filesystem::absolute(std::filesystem::is_directory(each, ignored) ? each / "" : each).lexically_normal();
    if (std::ranges::count(paths, path) == 0) paths.push_back(path);
  }
  return paths;
}

std::optional<Tree> parse_daemon_file(const std::filesystem::path& file, DaemonReading& out) {
  Origin origin;
  origin.file = out.config.file.string();
  const auto contents = files::read(out.config.file);
  if (!contents) {
    const std::string jobs = contents.error().is(sluice::Errc::kNotFound) ? suggest_job_files(file) : "";
    out.findings.push_back(error_at(origin, fmt::format("cannot be read: {}{}", contents.error().message(), jobs)));
    return std::nullopt;
  }
  auto parsed = parse_toml(*contents, origin.file);
  if (parsed) return *std::move(parsed);
  out.findings.push_back(std::move(parsed).error());
  return std::nullopt;
}

DaemonReading read_daemon_file(std::filesystem::path file, const FurtherJobs& further, const Environment& environment, bool for_client) {
  DaemonReading out;
  if (std::error_code ignored; further.empty() && std::filesystem::exists(file / "sluice.toml", ignored)) file /= "sluice.toml";
  const std::vector<std::filesystem::path> job_paths = job_paths_of(file, further);
  const bool is_set = !job_paths.empty();
  const std::filesystem::path absolute = is_set ? job_paths.front().parent_path() / "" : std::filesystem::absolute(file).lexically_normal();
  out.config.file = absolute;
  auto parsed = is_set ? daemon_of_job_set(job_paths, absolute.parent_path(), out.findings) : parse_daemon_file(file, out);
  if (!parsed) return out;
  if (for_client) out.findings.clear();  // a new file that disagrees with the others must not hide the running daemon
  const bool is_job = is_job_file(*parsed);
  Tree tree = is_job ? daemon_of_job(*parsed, out.findings) : *std::move(parsed);
  out.was_read = true;
  overlay(tree, daemon_schema(), daemon_variables(environment), 0, out.findings);
  if (for_client) remove_daemon_secrets(tree);
  resolve_references(tree, environment, out.findings);
  trim_api_keys(tree);
  validate(tree, daemon_schema(), "", out.findings);
  const Tree* written_defaults = tree.find("defaults");
  auto defaults = written_defaults == nullptr ? nullptr : std::make_shared<const Tree>(*written_defaults);
  const ResolvedSettings settings = resolve_settings(tree, daemon_schema());
  const bool names_address = tree.find("http") != nullptr && tree.find("http")->find("address") != nullptr;
  fill_defaults(tree, daemon_schema());
  out.config = bind_daemon(tree, absolute);
  if (is_job) out.config.connectors_dir = absolute;
  if (is_set) out.config.connectors_dir = absolute.parent_path();
  out.config.job_paths = job_paths;
  out.config.defaults = std::move(defaults);
  for (const auto& [path, setting] : settings) out.config.settings[path] = setting.value;
  // A job that names the default address insists on it. See accepts_any_port().
  if ((is_job || is_set) && names_address) out.config.settings["http.address"] = out.config.http.address;
  if (!for_client) check_http(out.config, *tree.find("http"), out.findings);
  check_socket(out.config, tree, out.findings);
  if (out.config.cluster) check_cluster(*out.config.cluster, *tree.find("cluster"), out.findings);
  if (const Tree* table = tree.find("secrets")) read_key_file(*table, out.config, out.findings);
  if (!for_client) out.config.definitions = bind_definitions(*tree.find("definitions"), out.config, out.findings);
  if (!for_client) out.config.kafka = read_backend(tree, absolute, out.findings);
  if (!for_client) out.config.kafka_api = read_kafka_api(out.config, tree, out.findings);
  if (!for_client) check_foreign_api(out.config, tree, "registry_api", out.findings);
  if (!for_client) check_foreign_api(out.config, tree, "connect_api", out.findings);
  if (!for_client) check_daemon_modules(out.config, tree, out.findings);
  Secrets secrets;
  collect_secrets(tree, daemon_schema(), "", secrets);
  const SecretMasker masker(secrets.values);
  for (Finding& finding : out.findings) finding.message = masker.mask_data(finding.message);
  warn_of_literals(absolute.string(), secrets.literals, out.findings);
  return out;
}

}  // namespace

DaemonReading read_daemon(const std::filesystem::path& file, const Environment& environment, const FurtherJobs& further) {
  return read_daemon_file(file, further, environment, /*for_client=*/false);
}

Result<DaemonConfig> load_client_config(const std::filesystem::path& file, const Environment& environment, const FurtherJobs& further) {
  DaemonReading reading = read_daemon_file(file, further, environment, /*for_client=*/true);
  if (!has_errors(reading.findings)) return std::move(reading.config);
  return fail(reading.was_read ? Errc::kInvalid : Errc::kUnreadable, joined(reading.findings));
}

}  // namespace sluice::config
