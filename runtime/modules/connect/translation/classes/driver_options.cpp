// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/connect/translation/classes/driver_options.hpp"

#include <algorithm>
#include <array>
#include <span>

#include <fmt/format.h>

#include "runtime/modules/connect/smt/settings.hpp"

namespace sluice::connect {
namespace {

// Both lists are separated by spaces.
struct DriverOptions {
  std::string_view names;
  std::string_view neutral_values{};  // Sluice behaves this way, or more strictly
};

constexpr auto kPostgresDriverOptions = std::to_array<DriverOptions>({
    {"ssl useSpnego gssUseDefaultCreds", "false"},
    {"sslmode gssEncMode channelBinding", "disable allow prefer"},
    {"sslNegotiation", "postgres"},
    {"sslfactory sslfactoryarg sslcert sslkey sslrootcert sslpassword sslpasswordcallback sslhostnameverifier"},
    {"requireAuth authenticationPluginClassName gsslib jaasApplicationName kerberosServerName wrapperPlugins"},
    {"socketFactory cloudSqlInstance localSocketAddress service currentSchema options"},
    {"targetServerType", "any"},
});

constexpr auto kMysqlDriverOptions = std::to_array<DriverOptions>({
    {"useSSL requireSSL verifyServerCertificate fipsCompliantJsse dnsSrv", "false no"},
    {"sslMode", "disable disabled preferred"},
    {"trustCertificateKeyStoreUrl clientCertificateKeyStoreUrl trustStore keyStore serverSslCert serverRSAPublicKeyFile"},
    {"tlsVersions enabledTLSProtocols enabledSslProtocolSuites tlsCiphersuites enabledSSLCipherSuites tlsSocketType"},
    {"sslContextProvider keyManagerFactoryProvider trustManagerFactoryProvider keyStoreProvider"},
    {"authenticationPlugins defaultAuthenticationPlugin disabledAuthenticationPlugins restrictedAuth credentialType wrapperPlugins"},
    {"password1 password2 password3"},
    {"socketFactory cloudSqlInstance socksProxyHost localSocketAddress localSocket pipe"},
    {"propertiesTransform queryInterceptors statementInterceptors connectionLifecycleInterceptors sessionVariables initSql"},
    {"serverTimezone connectionTimeZone timezone", "UTC GMT Etc/UTC"},
    {"characterEncoding characterSetResults", "utf8 utf-8 utf8mb4"},
    {"zeroDateTimeBehavior", "exception"},
    {"maxRows", "-1"},
    {"tinyInt1isBit yearIsDateType sendFractionalSeconds sendFractionalSecondsForTime jdbcCompliantTruncation", "true yes"},
    {"padCharsWithSpace blobsAreStrings functionsNeverReturnBlobs useOldAliasMetadataBehavior", "false no"},
});

bool lists_driver_word(std::string_view list, std::string_view word) {
  return std::ranges::count(smt::split_trimmed(list, ' '), smt::lower_case(word), smt::lower_case) > 0;
}

}  // namespace

bool is_significant_driver_option(bool is_mysql, std::string_view name, std::string_view value) {
  using Table = std::span<const DriverOptions>;
  return std::ranges::any_of(is_mysql ? Table(kMysqlDriverOptions) : Table(kPostgresDriverOptions), [&](const DriverOptions& options) {
    return lists_driver_word(options.names, name) && !lists_driver_word(options.neutral_values, value);
  });
}

void refuse_driver_options(Keys& keys, std::string_view prefix, bool is_mysql, std::string_view reason) {
  for (const std::string& key : keys.matching(fmt::format("{}*", prefix))) {
    if (!keys.is_used(key) && is_significant_driver_option(is_mysql, key.substr(prefix.size()), keys.peek(key).value_or("")))
      keys.refuse(key, reason);
  }
}

}  // namespace sluice::connect
