// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_api/import/command/client_settings.hpp"

#include <algorithm>
#include <array>

#include <fmt/format.h>
#include <sluice/line_decoder.hpp>

#include "runtime/base/files.hpp"
#include "runtime/base/printable.hpp"
#include "runtime/modules/kafka_api/import/command/errc.hpp"
#include "runtime/modules/kafka_api/import/command/key_store.hpp"
#include "runtime/modules/kafka_backend/store/rdkafka/library.hpp"

namespace sluice::app {
namespace {

// These only tune Java's implementation.
constexpr auto kJavaOnlyPrefixes = std::to_array<std::string_view>({
    "security.providers",
    "ssl.protocol",
    "ssl.enabled.protocols",
    "ssl.provider",
    "ssl.cipher.suites",
    "ssl.keymanager.",
    "ssl.trustmanager.",
    "ssl.secure.random.",
    "ssl.truststore.",
    "ssl.keystore.",
    "ssl.client.auth",
    "sasl.login.refresh.",
    "sasl.login.retry.",
    "sasl.login.connect.",
    "sasl.login.read.",
    "sasl.login.callback.",
    "sasl.kerberos.ticket.",
    "sasl.kerberos.kinit.cmd",
});
constexpr auto kLoginOptions = std::to_array<std::pair<const char*, const char*>>({
    {"username", "sasl.username"},
    {"password", "sasl.password"},
    {"keyTab", "sasl.kerberos.keytab"},
    {"principal", "sasl.kerberos.principal"},
    {"serviceName", "sasl.kerberos.service.name"},
    {"clientId", "sasl.oauthbearer.client.id"},
    {"clientSecret", "sasl.oauthbearer.client.secret"},
    {"scope", "sasl.oauthbearer.scope"},
});

std::string take_setting(JavaProperties& given, const std::string& name) {
  const auto found = given.extract(name);
  return found ? found.mapped() : std::string();
}

// A PEM value in a properties file has lost its line breaks.
std::string with_pem_lines(std::string_view text) {
  std::string out;
  for (bool is_label = false; !text.empty(); is_label = !is_label) {
    std::string part(text.substr(0, text.find("-----")));
    text.remove_prefix(std::min(part.size() + 5, text.size()));
    if (is_label) {
      out += "-----" + part + "-----\n";
      continue;
    }
    std::erase_if(part, [](char c) { return c == ' ' || c == '\t' || c == '\r' || c == '\n'; });
    for (std::size_t at = 0; at < part.size(); at += 64) out += part.substr(at, 64) + "\n";
  }
  return out;
}

Result<KeyStoreContents> take_key_store(JavaProperties& given, const std::string& prefix, KeyStoreUse use) {
  const std::string path = take_setting(given, prefix + "location");
  if (path.empty()) {
    const std::string certificates = take_setting(given, prefix + (use == KeyStoreUse::kTrust ? "certificates" : "certificate.chain"));
    return KeyStoreContents{with_pem_lines(certificates), with_pem_lines(take_setting(given, prefix + "key"))};
  }
  const auto bytes = files::read(path);
  if (!bytes) return fail(ImportErrc::kSettings, fmt::format("{}location: {}", prefix, bytes.error().message()));
  const auto key_password = given.find("ssl.key.password");
  auto contents = read_key_store(*bytes, use, given[prefix + "password"], key_password == given.end() ? "" : key_password->second);
  if (!contents) return fail(ImportErrc::kSettings, fmt::format("cannot use {}: {}", path, contents.error().message()));
  return contents;
}

Result<void> translate_tls_settings(JavaProperties& given, JavaProperties& out) {
  SLUICE_TRY(const KeyStoreContents trusted, take_key_store(given, "ssl.truststore.", KeyStoreUse::kTrust));
  SLUICE_TRY(const KeyStoreContents identity, take_key_store(given, "ssl.keystore.", KeyStoreUse::kIdentity));
  if (!trusted.certificates.empty()) out["ssl.ca.pem"] = trusted.certificates;
  if (!identity.certificates.empty()) out["ssl.certificate.pem"] = identity.certificates;
  if (!identity.key.empty()) out["ssl.key.pem"] = identity.key;
  const auto algorithm = given.find("ssl.endpoint.identification.algorithm");
  if (algorithm != given.end() && algorithm->second.empty()) algorithm->second = "none";
  return {};
}

Result<void> translate_login_settings(JavaProperties& given, JavaProperties& out) {
  if (given.contains("sasl.oauthbearer.token.endpoint.url")) out["sasl.oauthbearer.method"] = "oidc";
  for (const char* name : {"id", "secret"}) {
    const std::string value = take_setting(given, fmt::format("sasl.oauthbearer.client.credentials.client.{}", name));
    if (!value.empty()) out[fmt::format("sasl.oauthbearer.client.{}", name)] = value;
  }
  const std::string text = take_setting(given, "sasl.jaas.config");
  if (text.empty()) return {};
  SLUICE_TRY(JaasLogin login, parse_jaas_login(text));
  for (const auto& [java, native] : kLoginOptions) {
    if (login.options.contains(java)) out[native] = login.options[java];
  }
  // Without a keytab, the login uses the ticket cache.
  if (login.module.ends_with("Krb5LoginModule") && !login.options.contains("keyTab")) out["sasl.kerberos.min.time.before.relogin"] = "0";
  return {};
}

Result<JavaProperties> translate_client_settings(JavaProperties given) {
  using store::kafka::rd;
  JavaProperties out;
  SLUICE_CHECK(translate_tls_settings(given, out));
  SLUICE_CHECK(translate_login_settings(given, out));
  const store::kafka::Handle<rd_kafka_conf_t> trial(rd().conf_new());
  for (const auto& setting : given) {
    const std::string& name = setting.first;
    const auto has_prefix = [&](std::string_view prefix) { return name.starts_with(prefix); };
    const bool is_security = has_prefix("security.") || has_prefix("ssl.") || has_prefix("sasl.") || has_prefix("enable.ssl.");
    if (!is_security || setting.second.empty() || std::ranges::any_of(kJavaOnlyPrefixes, has_prefix)) continue;
    const auto outcome = rd().conf_set(trial.get(), name.c_str(), setting.second.c_str(), nullptr, 0);
    if (outcome != RD_KAFKA_CONF_OK) {
      return fail(ImportErrc::kSettings,
                  fmt::format("`{}` {}", printable(name), outcome == RD_KAFKA_CONF_UNKNOWN ? "is not supported" : "has an invalid value"));
    }
    out[name] = setting.second;
  }
  if (!out.contains("security.protocol") && !out.empty())
    return fail(ImportErrc::kSettings, "it has TLS or SASL settings, but no security.protocol");
  if (out.contains("sasl.username") && !out.contains("sasl.mechanism") && !out.contains("sasl.mechanisms"))
    return fail(ImportErrc::kSettings, "it has a user name, but no sasl.mechanism, such as PLAIN or SCRAM-SHA-512");
  return out;
}

}  // namespace

Result<JavaProperties> read_client_settings(const std::filesystem::path& file) try {
  SLUICE_TRY(const std::string bytes, files::read(file));
  auto settings = parse_java_properties(decode_text(bytes));
  if (settings) settings = translate_client_settings(*std::move(settings));
  if (!settings) return fail(ImportErrc::kSettings, fmt::format("{}: {}", file.string(), settings.error().message()));
  return settings;
} catch (const TextError& error) {
  return fail(ImportErrc::kSettings, fmt::format("cannot read {}: {}", file.string(), error.what()));
}

}  // namespace sluice::app
