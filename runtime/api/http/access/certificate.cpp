// SPDX-License-Identifier: Apache-2.0
#include "runtime/api/http/access/certificate.hpp"

#include <ctime>

#include <fmt/chrono.h>
#include <fmt/format.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include "runtime/api/http/errc.hpp"
#include "runtime/base/files.hpp"

namespace sluice::http {
namespace {

Error pem_error(std::string_view key, const std::filesystem::path& file, std::string_view expected) {
  const char* reason = ERR_reason_error_string(ERR_peek_error());
  ERR_clear_error();
  // OpenSSL has no readable text for system errors.
  if (const auto contents = files::read(file); !contents) {
    return Error(Errc::kTls, fmt::format("cannot load `http.tls.{}`: {}", key, contents.error().message()));
  }
  return Error(Errc::kTls, fmt::format("cannot load `http.tls.{}` {}: expected {} in PEM format (OpenSSL: {})", key, file.string(),
                                       expected, reason != nullptr ? reason : "unknown error"));
}

}  // namespace

Certificate::Certificate() : context_(SSL_CTX_new(TLS_server_method()), SSL_CTX_free) {}

Result<Certificate> Certificate::load(const std::filesystem::path& cert_file, const std::filesystem::path& key_file) {
  Certificate certificate;
  SSL_CTX* context = certificate.context();
  if (context == nullptr) return fail(Errc::kTls, "OpenSSL cannot create a TLS context");
  SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION);
  SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION);
  // The default callback would prompt on the terminal.
  SSL_CTX_set_default_passwd_cb(context, [](char*, int, int, void*) { return -1; });
  if (SSL_CTX_use_certificate_chain_file(context, cert_file.c_str()) != 1)
    return fail(pem_error("cert_file", cert_file, "a certificate chain"));
  if (SSL_CTX_use_PrivateKey_file(context, key_file.c_str(), SSL_FILETYPE_PEM) != 1 || SSL_CTX_check_private_key(context) != 1) {
    return fail(pem_error("key_file", key_file, "the certificate's unencrypted private key"));
  }
  return certificate;
}

bool Certificate::covers(std::string_view host) const {
  // To OpenSSL, a leading dot means "any subdomain".
  if (host.empty() || host.starts_with('.')) return false;
  return X509_check_host(SSL_CTX_get0_certificate(context()), host.data(), host.size(), 0, nullptr) == 1;
}

bool Certificate::covers_address(const std::string& address) const {
  return X509_check_ip_asc(SSL_CTX_get0_certificate(context()), address.c_str(), 0) == 1;
}

std::vector<std::string> Certificate::dns_names() const {
  const std::unique_ptr<GENERAL_NAMES, decltype(&GENERAL_NAMES_free)> names(
      static_cast<GENERAL_NAMES*>(X509_get_ext_d2i(SSL_CTX_get0_certificate(context()), NID_subject_alt_name, nullptr, nullptr)),
      GENERAL_NAMES_free);
  std::vector<std::string> out;
  for (int i = 0; names && i < sk_GENERAL_NAME_num(names.get()); ++i) {
    int type = 0;
    const auto* name = static_cast<const ASN1_STRING*>(GENERAL_NAME_get0_value(sk_GENERAL_NAME_value(names.get(), i), &type));
    if (type == GEN_DNS) out.emplace_back(ASN1_STRING_get0_data(name), ASN1_STRING_get0_data(name) + ASN1_STRING_length(name));
  }
  return out;
}

bool Certificate::expired() const {
  return X509_cmp_current_time(X509_get0_notAfter(SSL_CTX_get0_certificate(context()))) < 0;
}

std::string Certificate::expiry() const {
  std::tm time{};
  if (ASN1_TIME_to_tm(X509_get0_notAfter(SSL_CTX_get0_certificate(context())), &time) != 1) return "an invalid date";
  return fmt::format("{:%FT%TZ}", time);
}

}  // namespace sluice::http
