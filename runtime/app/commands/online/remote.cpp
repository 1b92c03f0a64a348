// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/online/remote.hpp"

#include <fcntl.h>
#include <sys/file.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <system_error>
#include <utility>

#include <fmt/format.h>
#include <boost/json.hpp>
#include <sluice/line_decoder.hpp>
#include <sluice/os/file_descriptor.hpp>

#include "core/client/topic.hpp"
#include "runtime/api/http/errc.hpp"
#include "runtime/base/files.hpp"
#include "runtime/config/client_config.hpp"
#include "runtime/config/jobs/job_file.hpp"
#include "runtime/config/jobs/job_set.hpp"
#include "runtime/config/judges.hpp"

namespace sluice::app {

namespace json = boost::json;

namespace {

std::string text_of(const json::object& from, std::string_view name) {
  const json::value* value = from.if_contains(name);
  return value != nullptr && value->is_string() ? std::string(std::string_view(value->get_string())) : std::string();
}

Error refusal(const http::Response& response) {
  boost::system::error_code ignored;
  const json::value parsed = json::parse(response.body, ignored);
  const json::object* document = parsed.if_object();
  if (document == nullptr || text_of(*document, "detail").empty()) {
    return Error(http::Errc::kProtocol,
                 fmt::format("the server returned status {} without an error document; is it a Sluice daemon?", response.status));
  }
  const bool may_be_later = response.status == 429 || response.status == 503 || response.status == 504;
  Error error(may_be_later ? http::Errc::kRemoteUnavailable : http::Errc::kRemote, text_of(*document, "detail"));
  error.with("code", text_of(*document, "code")).with("hint", text_of(*document, "hint"));
  if (const json::value* context = document->if_contains("context"); context != nullptr && context->is_object()) {
    for (const auto& field : context->get_object()) error.with(std::string(field.key()), text_of(context->get_object(), field.key()));
  }
  return error;
}

Error stopped_job(const config::DaemonConfig& daemon) {
  return {http::Errc::kNoDaemon,
          fmt::format("no daemon runs on {}; start the job with `sluice run {}`", daemon.data_dir.string(), daemon.file.string())};
}

Result<std::uint16_t> bound_port(const config::DaemonConfig& daemon) {
  const auto file = daemon.data_dir / "http.port";
  auto text = files::read(file);
  const auto unbound = [&] {
    if (config::runs_one_job_file(daemon)) return fail(stopped_job(daemon));
    return fail(
        Error(http::Errc::kNoDaemon, fmt::format("no daemon runs on {}: there is no port in {}", daemon.data_dir.string(), file.string())));
  };
  if (!text && !text.error().is(Errc::kNotFound)) return fail(std::move(text).error());
  if (!text) return unbound();
  const int port = std::atoi(text->c_str());
  if (port <= 0 || port > 65'535) return unbound();
  return static_cast<std::uint16_t>(port);
}

// Whether the configuration describes a job on this machine. Otherwise it only names a daemon, which may be behind a tunnel or in a
// container.
bool is_local_job(const config::DaemonConfig& daemon) {
  std::error_code ignored;
  const std::string host = daemon.http.address.substr(0, daemon.http.address.rfind(':'));
  const bool is_private = !daemon.http.tcp || config::is_loopback(host);
  if (std::filesystem::exists(daemon.data_dir / "LOCK", ignored)) return is_private || host == "0.0.0.0" || host == "[::]";
  return is_private && std::filesystem::exists(daemon.connectors_dir, ignored);
}

Result<http::Endpoint> configured_endpoint(const config::DaemonConfig& daemon) {
  std::error_code ignored;
  if (!daemon.http.tcp || std::filesystem::is_socket(daemon.http.socket, ignored))
    return http::Endpoint{.host = {}, .port = 0, .socket = daemon.http.socket};
  SLUICE_TRY(http::Endpoint endpoint, http::parse_endpoint("http://" + daemon.http.address));
  endpoint.tls = daemon.http.tls.has_value();
  if (endpoint.host == "0.0.0.0" || endpoint.host == "::") endpoint.host = "localhost";
  if (endpoint.port != 0 && !is_local_job(daemon)) return endpoint;
  // The job may have taken a free port, because another job has its address.
  const auto port = bound_port(daemon);
  if (!port && (endpoint.port == 0 || port.error().is(http::Errc::kNoDaemon))) return fail(port.error());
  endpoint.port = port.value_or(endpoint.port);  // the caller may not be allowed to read the data directory
  return endpoint;
}

// False if the caller may not read the directory.
bool is_unused_data_dir(const std::filesystem::path& data_dir) {
  const std::filesystem::path file = data_dir / "LOCK";
  const FileDescriptor lock(::open(file.c_str(), O_RDONLY | O_CLOEXEC));
  return lock ? ::flock(lock.get(), LOCK_SH | LOCK_NB) == 0 : errno == ENOENT;
}

// Several jobs can have one address, and the job that runs answers there.
Result<void> refuse_other_daemon(const config::DaemonConfig& daemon, const http::Endpoint& endpoint) {
  constexpr std::chrono::seconds kProbeTimeout{1};
  if (endpoint.socket == daemon.data_dir / "sluice.sock" || !is_local_job(daemon)) return {};
  // Testing the lock holds it briefly, which could fail the job's start. It is therefore tested only if something answers.
  auto probe = http::call(endpoint, {.target = "/health", .timeout = kProbeTimeout});
  if (!probe && probe.error().is(http::Errc::kNoDaemon)) return fail(std::move(probe).error());
  if (!is_unused_data_dir(daemon.data_dir)) return {};
  if (config::runs_one_job_file(daemon)) return fail(stopped_job(daemon));
  return fail(http::Errc::kNoDaemon,
              fmt::format("no daemon runs on {}, and another process listens at {}; give each job its own [http] address, or "
                          "use --server if that process is the daemon that you mean",
                          daemon.data_dir.string(), http::to_string(endpoint)));
}

std::vector<std::filesystem::path> running_job_set(const std::filesystem::path& data_dir) {
  auto paths = config::published_job_set(data_dir);
  if (!paths.empty() && is_unused_data_dir(data_dir)) paths.clear();
  return paths;
}

// The configuration of `file`, or of the job set that runs that job or directory.
Result<config::DaemonConfig> find_daemon(const std::filesystem::path& file, const config::Environment& environment) {
  auto daemon = config::load_client_config(file, environment);
  if (daemon && !config::runs_one_job_file(*daemon) && !config::runs_job_set(*daemon)) return daemon;
  auto paths = daemon ? running_job_set(daemon->data_dir) : std::vector<std::filesystem::path>();
  if (paths.empty()) {
    // A job set has not opened the data of a job that it rejected.
    std::error_code ignored;
    paths = running_job_set(file.parent_path() / config::kJobSetDataDirectory);
    const bool is_unnamed = file == "sluice.toml" && !std::filesystem::exists(file, ignored);
    const bool is_member =
        std::ranges::count(config::job_set_files(paths), std::filesystem::absolute(file, ignored).lexically_normal()) > 0;
    if (!is_unnamed && (!is_member || (daemon && !is_unused_data_dir(daemon->data_dir)))) paths.clear();
  }
  return paths.empty() ? daemon : config::load_client_config(paths.front(), environment, paths);
}

Result<http::Endpoint> find_endpoint(const ServerOptions& options, const config::Environment& environment) {
  if (!options.server.empty()) return http::parse_endpoint(options.server);
  SLUICE_TRY(const auto daemon, find_daemon(options.config, environment));
  SLUICE_TRY(auto endpoint, configured_endpoint(daemon));
  SLUICE_CHECK(refuse_other_daemon(daemon, endpoint));
  return endpoint;
}

std::string trim_api_key(std::string key) {
  key.erase(key.find_last_not_of(" \t\r\n") + 1);
  return key;
}

Result<std::string> read_api_key(const std::filesystem::path& file) try {
  SLUICE_TRY(const std::string contents, files::read(file, 4096));
  std::string key = trim_api_key(decode_text(contents));
  if (key.empty()) return fail(Errc::kInvalidArgument, fmt::format("the API key file {} is empty", file.string()));
  return key;
} catch (const TextError& error) {
  return fail(Errc::kInvalidArgument, fmt::format("cannot read the API key file {}: {}", file.string(), error.what()));
}

}  // namespace

Result<Remote> Remote::find(const ServerOptions& options) {
  config::Environment environment = config::process_environment();
  SLUICE_TRY(auto endpoint, find_endpoint(options, environment));
  if (!endpoint.socket.empty()) return Remote(std::move(endpoint));
  endpoint.ca_file = options.ca_file.empty() ? environment["SLUICE_CA_FILE"] : options.ca_file.string();
  const std::string key_file = options.api_key_file.empty() ? environment["SLUICE_API_KEY_FILE"] : options.api_key_file.string();
  SLUICE_TRY(endpoint.api_key,
             key_file.empty() ? Result<std::string>(trim_api_key(environment["SLUICE_API_KEY"])) : read_api_key(key_file));
  return Remote(std::move(endpoint));
}

Remote Remote::over(Transport transport) {
  Remote remote{http::Endpoint()};
  remote.transport_ = std::move(transport);
  return remote;
}

Result<http::Response> Remote::fetch(const http::Call& call) const {
  SLUICE_TRY(auto response, transport_ ? transport_(call) : http::call(endpoint_, call));
  if (response.status < 200 || response.status > 299) return fail(refusal(response));
  return response;
}

Result<json::value> Remote::fetch_json(const http::Call& call) const {
  SLUICE_TRY(const auto response, fetch(call));
  boost::system::error_code error;
  json::value value = json::parse(response.body, error);
  if (error) return fail(http::Errc::kProtocol, fmt::format("the response is not JSON: {}", error.message()));
  return value;
}

Result<json::value> Remote::get(std::string target, std::chrono::milliseconds timeout) const {
  return fetch_json({.target = std::move(target), .timeout = timeout});
}

Result<json::value> Remote::post(std::string target, const json::value& body, std::chrono::milliseconds timeout) const {
  return fetch_json({.method = "POST", .target = std::move(target), .body = json::serialize(body), .timeout = timeout});
}

Result<json::value> Remote::remove(std::string target) const {
  return fetch_json({.method = "DELETE", .target = std::move(target), .body = "{}"});
}

Result<json::value> Remote::remove(std::string target, const json::value& body) const {
  return fetch_json({.method = "DELETE", .target = std::move(target), .body = json::serialize(body)});
}

Result<std::string> topic_target(std::string_view topic) {
  SLUICE_TRY(const auto name, client::parse_topic_name(topic));
  return fmt::format("/api/v1/topics/{}/{}", http::encode_component(name.stream), http::encode_component(name.topic));
}

std::string connector_target(std::string_view key) {
  return fmt::format("/api/v1/connectors/{}", http::encode_component(key));
}

}  // namespace sluice::app
