// SPDX-License-Identifier: Apache-2.0
// TLS 1.3 with an external pre-shared key and ECDHE, without sockets.
#pragma once

#include <openssl/types.h>

#include <array>
#include <memory>
#include <optional>
#include <vector>

#include "core/bus/read_ahead.hpp"
#include "core/bus/write_buffer.hpp"

namespace sluice::bus {

struct SharedKey {
  std::uint64_t id = 0;  // sent in the clear to select the key
  std::array<unsigned char, 32> bytes{};
};

struct Credentials {
  std::vector<SharedKey> keys{};  // current, then previous; empty without a secret
  std::shared_ptr<SSL_CTX> context{};

  [[nodiscard]] static Result<Credentials> derive(const Options& options);
};

class TlsStream {
 public:
  // Reads ciphertext from `input` and appends ciphertext to `output`. The arguments must outlive the stream.
  TlsStream(const SharedKey& key, ReadAhead& input, WriteBuffer& output) : key_(key), input_(input), output_(output) {}
  TlsStream(const TlsStream&) = delete;
  TlsStream& operator=(const TlsStream&) = delete;
  ~TlsStream();

  [[nodiscard]] Result<void> open(SSL_CTX& context, bool client);
  // Returns true once the peer has proved that it has the key, and false if more input is needed.
  [[nodiscard]] Result<bool> handshake();
  // Behaves as a ByteSource.
  [[nodiscard]] Result<std::size_t> read(MutableBytes destination);
  [[nodiscard]] Result<void> write(Bytes plaintext);

 private:
  struct Hooks;
  // Succeeds if the OpenSSL call that returned `status` only needs more input.
  [[nodiscard]] Result<void> check_retry(int status, Errc code, std::string_view what);

  const SharedKey& key_;
  ReadAhead& input_;
  WriteBuffer& output_;
  std::optional<Error> input_error_;
  SSL* ssl_ = nullptr;
  std::uint64_t records_written_ = 0;  // with the current traffic key
};

}  // namespace sluice::bus
