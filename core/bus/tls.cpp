// SPDX-License-Identifier: Apache-2.0
#include "core/bus/tls.hpp"

#include <openssl/err.h>
#include <openssl/hmac.h>
#include <openssl/ssl.h>

#include <algorithm>

#include <fmt/format.h>

namespace sluice::bus {
namespace {

constexpr std::string_view kPskIdentity = "sluice-bus";
constexpr std::uint64_t kRecordsPerKey = 1U << 22;  // stays below the AES-GCM usage limit

std::unexpected<Error> tls_failure(Errc code, std::string_view what) {
  const char* reason = ERR_reason_error_string(ERR_get_error());
  ERR_clear_error();
  return fail(code, fmt::format("{}: {}", what, reason != nullptr ? reason : "the TLS session ended"));
}

Result<std::array<unsigned char, 32>> derive_bytes(std::string_view secret, std::string_view label) {
  std::array<unsigned char, 32> out{};
  if (HMAC(EVP_sha256(), secret.data(), narrow<int>(secret.size()), reinterpret_cast<const unsigned char*>(label.data()), label.size(),
           out.data(), nullptr) == nullptr) {
    return tls_failure(Errc::kBadOptions, "cannot derive a key from the cluster secret");
  }
  return out;
}

}  // namespace

Result<Credentials> Credentials::derive(const Options& options) {
  Credentials credentials;
  if (options.secret.empty()) return credentials;
  for (const std::string* secret : {&options.secret, &options.previous_secret}) {
    if (secret->empty()) continue;
    SLUICE_TRY(const auto id, derive_bytes(*secret, "sluice bus 1 key id"));
    SLUICE_TRY(const auto bytes, derive_bytes(*secret, "sluice bus 1 psk"));
    credentials.keys.push_back({.id = load_le<std::uint64_t>(std::as_bytes(std::span(id)).data()), .bytes = bytes});
  }
  credentials.context.reset(SSL_CTX_new(TLS_method()), SSL_CTX_free);
  SSL_CTX* tls = credentials.context.get();
  if (tls == nullptr || SSL_CTX_set_min_proto_version(tls, TLS1_3_VERSION) != 1 ||
      SSL_CTX_set_ciphersuites(tls, "TLS_AES_128_GCM_SHA256") != 1 || SSL_CTX_set_num_tickets(tls, 0) != 1) {
    return tls_failure(Errc::kBadOptions, "cannot set up TLS 1.3");
  }
  SSL_CTX_clear_options(tls, SSL_OP_ALLOW_NO_DHE_KEX);
  SSL_CTX_set_session_cache_mode(tls, SSL_SESS_CACHE_OFF);
  return credentials;
}

// The functions that OpenSSL calls.
struct TlsStream::Hooks {
  static int read(BIO* bio, char* data, std::size_t size, std::size_t* count) {
    auto& stream = *static_cast<TlsStream*>(BIO_get_data(bio));
    BIO_clear_retry_flags(bio);
    const auto result = stream.input_.read(std::as_writable_bytes(std::span(data, size)));
    *count = result.value_or(0);
    if (*count > 0) return 1;
    if (!result) stream.input_error_ = result.error();
    BIO_set_retry_read(bio);
    return 0;
  }

  static int write(BIO* bio, const char* data, std::size_t size, std::size_t* count) {
    auto& stream = *static_cast<TlsStream*>(BIO_get_data(bio));
    const Bytes record = as_bytes({data, size});
    stream.output_.append(ByteVector(record.begin(), record.end()));
    ++stream.records_written_;
    *count = size;
    return 1;
  }

  static long control(BIO* /*bio*/, int command, long /*number*/, void* /*pointer*/) { return command == BIO_CTRL_FLUSH ? 1 : 0; }

  static const BIO_METHOD* method() {
    static const BIO_METHOD* const kMethod = [] {
      BIO_METHOD* made = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "sluice bus");
      SLUICE_ASSERT(made != nullptr);
      BIO_meth_set_read_ex(made, read);
      BIO_meth_set_write_ex(made, write);
      BIO_meth_set_ctrl(made, control);
      return made;
    }();
    return kMethod;
  }

  static unsigned server_key(SSL* ssl, const char* identity, unsigned char* key, unsigned key_max) {
    const auto& bytes = static_cast<TlsStream*>(BIO_get_data(SSL_get_rbio(ssl)))->key_.bytes;
    if (identity == nullptr || identity != kPskIdentity || key_max < bytes.size()) return 0;
    std::ranges::copy(bytes, key);
    return narrow<unsigned>(bytes.size());
  }

  static unsigned client_key(SSL* ssl, const char* /*hint*/, char* identity, unsigned identity_max, unsigned char* key, unsigned key_max) {
    if (identity_max <= kPskIdentity.size()) return 0;
    *std::ranges::copy(kPskIdentity, identity).out = '\0';
    return server_key(ssl, identity, key, key_max);
  }
};

TlsStream::~TlsStream() {
  SSL_free(ssl_);
}

Result<void> TlsStream::open(SSL_CTX& context, bool client) {
  ssl_ = SSL_new(&context);
  BIO* bio = ssl_ != nullptr ? BIO_new(Hooks::method()) : nullptr;
  if (bio == nullptr) return tls_failure(Errc::kHandshakeFailed, "cannot start TLS");
  BIO_set_data(bio, this);
  BIO_set_init(bio, 1);
  SSL_set_bio(ssl_, bio, bio);
  if (client) {
    // The trust store is empty, so a server that offers a certificate instead of the key fails verification.
    SSL_set_verify(ssl_, SSL_VERIFY_PEER, nullptr);
    SSL_set_psk_client_callback(ssl_, Hooks::client_key);
    SSL_set_connect_state(ssl_);
  } else {
    SSL_set_psk_server_callback(ssl_, Hooks::server_key);
    SSL_set_accept_state(ssl_);
  }
  return {};
}

Result<bool> TlsStream::handshake() {
  ERR_clear_error();
  if (const int status = SSL_do_handshake(ssl_); status != 1) {
    SLUICE_CHECK(check_retry(status, Errc::kAuthFailed, "TLS authentication with the cluster secret failed"));
    return false;
  }
  if (SSL_session_reused(ssl_) != 1) return fail(Errc::kAuthFailed, "the peer completed TLS without the cluster secret");
  return true;
}

Result<std::size_t> TlsStream::read(MutableBytes destination) {
  std::size_t count = 0;
  if (SSL_read_ex(ssl_, destination.data(), destination.size(), &count) == 1) return count;
  SLUICE_CHECK(check_retry(0, Errc::kBadFrame, "cannot decrypt data from the peer"));
  return 0;
}

Result<void> TlsStream::write(Bytes plaintext) {
  if (records_written_ >= kRecordsPerKey && SSL_key_update(ssl_, SSL_KEY_UPDATE_NOT_REQUESTED) == 1) records_written_ = 0;
  std::size_t count = 0;
  if (SSL_write_ex(ssl_, plaintext.data(), plaintext.size(), &count) != 1) return tls_failure(Errc::kLinkLost, "cannot encrypt data");
  return {};
}

Result<void> TlsStream::check_retry(int status, Errc code, std::string_view what) {
  if (input_error_) return fail(*input_error_);
  if (SSL_get_error(ssl_, status) != SSL_ERROR_WANT_READ) return tls_failure(code, what);
  return {};
}

}  // namespace sluice::bus
