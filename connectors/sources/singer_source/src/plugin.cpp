// SPDX-License-Identifier: Apache-2.0
#include <sluice/plugin.hpp>

#include "connectors/lib/taps/codes.hpp"
#include "connectors/lib/taps/tap_source.hpp"
#include "singer_protocol.hpp"

namespace sluice::singer {

class SingerSource final : public taps::TapSource<Settings, SingerProtocol> {
 public:
  static constexpr Descriptor kDescriptor{
      .id = "singer_source", .summary = "Runs a Singer tap", .can_wait = true, .records = {.kind = RecordKind::kRows}};
  using TapSource::TapSource;
};

}  // namespace sluice::singer

constexpr sluice::Code kSingerSourceCodes[] = {
    {"singer.deletes_not_copied", sluice::CodeKind::kInvalidInput,
     "The tap replaced all rows of a stream, but rows deleted at the origin stay in the sinks. Set `records` or `activate_version`. "
     "`ignore` turns off only ACTIVATE_VERSION, not the replacement after a full read. With `records = \"rows\"`, `emit` makes the message "
     "a record with the header singer.activate_version; use one partition to keep it in order."},
    {"singer.method_changed", sluice::CodeKind::kGiveUp,
     "A stream's replication method or cursor changed, and its bookmark cannot be reset. Restore the setting, or run `sluice state reset`. "
     "A stream's method is the first of these: its entry in `sync_modes`; INCREMENTAL if it is in `cursor_fields`; the method in the tap's "
     "catalog; default_replication_method in the tap's config; INCREMENTAL if the catalog has its replication key; FULL_TABLE."},
    {"tap.stream_silent", sluice::CodeKind::kInvalidInput,
     "A Singer tap has never written a schema or a record of a selected stream. See its log."},
};

SLUICE_PLUGIN("singer_source", SLUICE_SDK_VERSION, sluice::singer::SingerSource);
SLUICE_CODES(kSingerSourceCodes, sluice::kTapsCodes);
