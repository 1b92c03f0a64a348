// SPDX-License-Identifier: Apache-2.0
// Extension "sluice.rejection/1": a source emits an item that cannot become a record, and the host applies failure.record to it.
//
// Host side only. It has no functions: host->get_extension returns a pointer that is not null and must not be read.
#ifndef SLUICE_ABI_REJECTION_H
#define SLUICE_ABI_REJECTION_H

#define SLUICE_EXTENSION_REJECTION "sluice.rejection/1"

// A bit of sluice_record.flags. The value of the record's last header is the reason, and the host removes that header. append returns
// SLUICE_APPEND_TOO_LARGE once the host has taken the record.
#define SLUICE_RECORD_IS_REJECTED 8u

#endif
