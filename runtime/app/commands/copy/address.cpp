// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/copy/address.hpp"

#include <algorithm>
#include <filesystem>
#include <initializer_list>
#include <system_error>
#include <vector>

#include <pwd.h>
#include <unistd.h>

#include <fmt/format.h>
#include <boost/json.hpp>

#include "runtime/base/host_port.hpp"
#include "runtime/base/url_secrets.hpp"
#include "runtime/config/jobs/declaration.hpp"

namespace sluice::app {
namespace {

using config::ServerUrl;

std::string first_variable(const config::Environment& environment, std::initializer_list<const char*> names) {
  for (const char* name : names) {
    if (const auto found = environment.find(name); found != environment.end() && !found->second.empty()) return found->second;
  }
  return {};
}

Result<boost::json::object> mysql_url_settings(const ServerUrl& url, const config::Environment& environment) {
  SLUICE_TRY(boost::json::object tls, config::mysql_tls_settings(url));
  for (auto& setting : tls) {
    if (!setting.key().ends_with("_file")) continue;
    std::error_code error;
    setting.value() = config_literal(std::filesystem::absolute(std::string(setting.value().as_string()), error).string());
    if (error) return fail(errno_error(error.value(), "cannot find the current directory"));
  }
  if (url.path.size() < 2) return fail(Errc::kInvalidArgument, "the URL names no database; write mysql://USER@HOST/DATABASE");
  std::string server = url.hosts.empty() ? "localhost" : url.hosts;
  const std::string port = first_variable(environment, {"MYSQL_TCP_PORT"});
  if (!port.empty() && (server.ends_with(']') || !server.contains(':'))) server += ":" + port;
  const auto parts = split_host_port(server);
  if (!parts) return fail(Errc::kInvalidArgument, "the URL has no valid host and port; write mysql://USER@HOST:PORT/DATABASE");
  const std::string_view host = parts->host.starts_with('[') ? parts->host.substr(1, parts->host.size() - 2) : parts->host;
  const passwd* const account = url.user.empty() ? getpwuid(geteuid()) : nullptr;
  boost::json::object settings{{"host", config_literal(host)},
                               {"port", parts->port.value_or(3306)},
                               {"database", config_literal(percent_decoded(url.path.substr(1)))},
                               {"username", config_literal(account != nullptr ? account->pw_name : percent_decoded(url.user))}};
  if (!tls.empty()) settings["tls"] = std::move(tls);
  if (environment.contains("MYSQL_PWD")) settings["password"] = "${env:MYSQL_PWD}";
  return settings;
}

Result<void> check_declared_url(const ServerUrl& url) {
  SLUICE_CHECK(config::check_url_parts(url));
  for (const std::string& parameter : url.parameters) {
    if (is_secret_name(percent_decoded(parameter.substr(0, parameter.find('=')))))
      return fail(Errc::kInvalidArgument, "a parameter of the URL is a secret; pass it with --source-option or --destination-option");
  }
  return {};
}

Result<CopyAddress> parse_database_address(std::string_view scheme, std::string_view rest, const std::string& password_variable,
                                           const config::Environment& environment) {
  SLUICE_TRY(const ServerUrl url, config::split_server_url(rest));
  CopyAddress address{.shown = url.without_password(scheme), .password_variable = password_variable};
  if (!url.path.empty()) address.database = percent_decoded(url.path.substr(1));
  if (scheme == "postgres" || scheme == "postgresql") {
    if (address.database.empty()) address.database = first_variable(environment, {"PGDATABASE"});
    address.kind = CopyAddress::Kind::kPostgres;
    address.settings["connection"] = config_literal(address.shown);
    address.identity = url.without_password("postgres");
    for (const char* name : {"PGHOST", "PGHOSTADDR", "PGPORT", "PGDATABASE", "PGSERVICE", "PGUSER"})
      address.identity += "\n" + first_variable(environment, {name});
  } else if (scheme == "mysql" || scheme == "mariadb") {
    address.kind = CopyAddress::Kind::kMysql;
    SLUICE_TRY(address.settings, mysql_url_settings(url, environment));
    boost::json::object server = address.settings;
    server.erase("password");
    server.erase("tls");
    address.identity = boost::json::serialize(server);
  } else {
    SLUICE_CHECK(check_declared_url(url));
    address.kind = CopyAddress::Kind::kDeclared;
    address.scheme = scheme;
    address.url = url;
    address.identity = address.shown;
  }
  if (url.password) address.password = percent_decoded(*url.password);
  if (url.password || environment.contains(password_variable)) address.settings["password"] = "${env:" + password_variable + "}";
  return address;
}

Result<CopyAddress> parse_bucket_address(std::string_view rest, const config::Environment& environment) {
  const std::string_view bucket = rest.substr(0, rest.find('/'));
  if (bucket.empty() || bucket.find_first_of(":@") != std::string_view::npos) {
    return fail(
        Errc::kInvalidArgument,
        "write s3://BUCKET/PREFIX, with credentials in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, and a server in AWS_ENDPOINT_URL");
  }
  CopyAddress address{.kind = CopyAddress::Kind::kS3,
                      .shown = fmt::format("s3://{}", rest),
                      .path = std::string(rest.substr(std::min(rest.size(), bucket.size() + 1))),
                      .settings = {{"bucket", config_literal(bucket)}}};
  while (address.path.ends_with('/')) address.path.pop_back();
  const std::string endpoint = first_variable(environment, {"AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"});
  // Null removes the example that the plugin declares.
  address.settings["url"] = endpoint.empty() ? boost::json::value() : boost::json::value(config_literal(endpoint));
  if (const std::string region = first_variable(environment, {"AWS_REGION", "AWS_DEFAULT_REGION"}); !region.empty())
    address.settings["aws"] = boost::json::object{{"region", config_literal(region)}};
  address.identity = fmt::format("{}\ns3://{}/{}", endpoint, bucket, address.path);
  return address;
}

Result<CopyAddress> parse_local_address(std::string_view text) {
  std::error_code error;
  const std::string_view first_name = text.substr(0, text.find('/'));
  const bool resembles_server = first_name.contains(':') || text.contains("dbname=") || text.contains("password=");
  if (text.empty() || text == "-" || (resembles_server && !text.starts_with("./") && !std::filesystem::exists(text, error))) {
    return fail(Errc::kInvalidArgument,
                "expected a path, postgres://HOST/DATABASE, mysql://HOST/DATABASE or s3://BUCKET/PREFIX; start an unusual path with ./");
  }
  const std::filesystem::path absolute = std::filesystem::absolute(text, error);
  if (error) return fail(errno_error(error.value(), "cannot find the current directory"));
  // Symbolic links are resolved above the last name only, because that name becomes the table's.
  std::filesystem::path path = absolute.has_filename() ? absolute : absolute.parent_path();
  const bool is_dots = path.filename() == "." || path.filename() == "..";
  path = is_dots ? std::filesystem::weakly_canonical(path, error)
                 : std::filesystem::weakly_canonical(path.parent_path(), error) / path.filename();
  if (error) return fail(errno_error(error.value(), fmt::format("cannot resolve {}", absolute.string())));
  return CopyAddress{.shown = std::string(text), .path = path.string(), .identity = path.string()};
}

}  // namespace

std::string config_literal(std::string_view text) {
  std::string out;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text.substr(i).starts_with("${")) out += '$';
    out += text[i];
  }
  return out;
}

Result<CopyAddress> parse_copy_address(std::string_view text, const std::string& password_variable,
                                       const config::Environment& environment) {
  const std::size_t separator = text.find("://");
  if (separator == std::string_view::npos) return parse_local_address(text);
  const std::string_view scheme = text.substr(0, separator);
  const std::string_view rest = text.substr(separator + 3);
  if (scheme == "s3") return parse_bucket_address(rest, environment);
  if (config::is_url_scheme(scheme)) return parse_database_address(scheme, rest, password_variable, environment);
  return fail(Errc::kInvalidArgument, "a URL must start with a scheme in lower case, such as postgres://");
}

}  // namespace sluice::app
