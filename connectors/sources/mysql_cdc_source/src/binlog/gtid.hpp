// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace sluice::mysql_cdc {

// The series of transactions that a GTID belongs to: MySQL's UUID and tag, or MariaDB's domain.
struct GtidSeries {
  std::optional<std::uint32_t> domain = {};
  std::array<std::uint8_t, 16> uuid = {};
  std::string tag = {};

  friend auto operator<=>(const GtidSeries&, const GtidSeries&) = default;
};

struct Gtid {
  GtidSeries series = {};
  std::uint64_t number = 0;
  std::uint32_t server = 0;  // MariaDB only

  // MySQL logs such a transaction without gtid_mode = ON. Its text is empty, and no set contains it.
  [[nodiscard]] bool is_anonymous() const { return !series.domain && number == 0; }
  [[nodiscard]] std::string text() const;
};

// The transactions that have been read: a GTID set of MySQL, or the last GTID of each domain of MariaDB.
class GtidSet {
 public:
  // Reads either server's notation. Returns nothing if the text is not valid.
  [[nodiscard]] static std::optional<GtidSet> parse(std::string_view text);

  void add(const Gtid& gtid);
  // MySQL only.
  void add(const GtidSet& other);
  [[nodiscard]] bool contains(const Gtid& gtid) const;
  // For MariaDB, this set should be gtid_binlog_state, which has a GTID for each domain and server.
  [[nodiscard]] bool contains(const GtidSet& other) const;
  [[nodiscard]] std::string text() const;
  // The encoding of COM_BINLOG_DUMP_GTID.
  [[nodiscard]] std::string wire_format() const;

 private:
  struct Range {
    GtidSeries series;
    std::uint64_t first = 0;
    std::uint64_t last = 0;
    std::uint32_t server = 0;
  };

  void merge(const Range& range);
  [[nodiscard]] bool parse_mariadb(std::string_view text);
  [[nodiscard]] bool parse_mysql(std::string_view text);

  std::vector<Range> ranges_;  // MySQL's are sorted, and no two touch
};

}  // namespace sluice::mysql_cdc
