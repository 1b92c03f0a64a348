// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string_view>

namespace sluice::crash {

// Begins the first line of a stack trace.
inline constexpr std::string_view kStackTraceHeading = "sluice: stack trace at ";

// From now on a crash writes a stack trace to standard error, also after a stack overflow of the calling thread. record_crashes does the
// same, and names the connector first. Defined with the signal handler.
void trace_crashes();

// Loads the unwinder, which a signal handler cannot do safely.
void prepare_stack_traces();

// Writes the calling thread's stack to standard error, beginning above the frame that returns to `skip_through`. If /usr/bin/addr2line
// exists, frames of shared libraries get their function and source line. For signal handlers: it does not allocate.
void print_stack_trace(std::string_view signal, const void* skip_through);

}  // namespace sluice::crash
