/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_WORKER_MESSAGE_FILES_H
#define FL_AGENT_WORKER_MESSAGE_FILES_H
/*
 * Messages by their ID, in memory and each as a file, so that the next agent finds what this one
 * was told: tasks, and what they need (secrets, configs, networks). Files are whole or not there;
 * they are not synced, for after a power cut no container runs and the leader says everything
 * again.
 */
#include <stdbool.h>

#include <protobuf-c/protobuf-c.h>

#include "control/base/message_copy.h"

/* Whose messages have their ID as the first field, as all objects of the cluster have. */
struct message_files {
	const ProtobufCMessageDescriptor *kind;
	char *folder;
	ProtobufCMessage **items;
	size_t count;
};

/* Makes the folder, or reads what is in it; what is damaged is removed. */
int message_files_open(struct message_files *files, const ProtobufCMessageDescriptor *kind,
		       const char *parent, const char *name);
void message_files_close(struct message_files *files);

const char *message_files_id(const ProtobufCMessage *message);
/* NULL: there is none. */
const void *message_files_find(const struct message_files *files, const char *id);
/* A copy. -EINVAL: its ID cannot be a file's name. On an error what was there stays. */
int message_files_put(struct message_files *files, const ProtobufCMessage *message);
void message_files_remove(struct message_files *files, const char *id);
/* Removes all that are not in the list. */
void message_files_retain(struct message_files *files, ProtobufCMessage *const *list, size_t count);

/* The file alone, for who keeps the message elsewhere. */
int message_files_write(const char *folder, const ProtobufCMessage *message);
bool message_files_id_valid(const char *id);

/* A folder whose files are in memory alone: a tmpfs is mounted there unless it lies in one. */
int message_files_memory_folder(const char *path);
#endif
