#pragma once
// A source file of its own: what it defines is read by the allocator, not called.
