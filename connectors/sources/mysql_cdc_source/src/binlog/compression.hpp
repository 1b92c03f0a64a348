// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include <zstd.h>

namespace sluice::mysql_cdc {

// The most that max_allowed_packet allows, with room for a header.
inline constexpr std::size_t kEventBytesMax = (1U << 30U) + 4096;

// Decompresses an event or column value of MariaDB. Throws Undecodable.
[[nodiscard]] std::string inflate_mariadb(std::string_view bytes);

// Decompresses a MySQL transaction piece by piece. Throws Undecodable.
class PayloadReader {
 public:
  // `body` is that of a transaction payload event, and must outlive the reads.
  void open(std::string_view body);
  // Appends `count` bytes, or fewer at the end of the payload.
  void read(std::size_t count, std::string& out);

 private:
  std::unique_ptr<ZSTD_DCtx, decltype(&ZSTD_freeDCtx)> zstd_{nullptr, ZSTD_freeDCtx};
  std::string_view input_;
  bool compressed_ = false;
};

}  // namespace sluice::mysql_cdc
